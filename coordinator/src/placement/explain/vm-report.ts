/** Builds the placement report for a VM and its new volumes. */
import { formatSize, type PlacementReport } from '@keelson/shared/model'
import { createChooser } from '../choose/index.ts'
import type { Fleet, PlacementChoice } from '../fleet/index.ts'
import type { CompiledVm } from '../rules/index.ts'
import type { PlaceOptions } from '../types.ts'
import type { FleetView } from '../view/index.ts'
import { type CandidateEvaluator, createNodeEvaluator } from './evaluate.ts'
import {
  buildPlacementReport,
  closestRejected,
  MAX_VERDICTS,
  type ReportFrame,
  similarlyRejected,
} from './report.ts'
import { maskWithRowAllowed, vmFits, vmToMove } from './trial.ts'
import { volumeReport } from './volume-report.ts'

/** What a VM asks for, in words: "4 vCPUs, 16 GiB". */
export interface VmDemandText {
  readonly vcpus: number
  readonly memoryBytes: number
}

/** What the report of a VM says besides. */
export interface VmReportExtras extends Pick<ReportFrame, 'also' | 'remark'> {
  /** For each new volume a sentence after its summary. */
  readonly ofVolumes?: readonly string[]
}

/** The report of a VM with its new volumes that went to these places, or nowhere. */
export function vmReport(
  view: FleetView,
  fleet: Fleet,
  vm: CompiledVm,
  { memoryBytes, vcpus }: VmDemandText,
  choice: PlacementChoice | null,
  options: PlaceOptions,
  { ofVolumes = [], ...extra }: VmReportExtras = {},
): PlacementReport {
  const judge = createNodeEvaluator(fleet, vm)
  const { contradictions, subject, volumes, warnings } = vm
  const most = Math.floor(MAX_VERDICTS / (1 + volumes.length))
  const parts = volumes.map((volume, index) => {
    // For an unplaced VM, report where each volume would go on its own.
    const rows = choice
      ? choice.pools[index]!
      : createChooser(fleet, volume.policy.weights).chooseVolume(volume.request, volume.seed)

    const remark = choice ? ofVolumes[index] : undefined
    return volumeReport(view, fleet, volume, rows ?? [], options, { most, remark })
  })

  const frame: ReportFrame = {
    ...extra,
    subject,
    want: `${vcpus} vCPU${vcpus > 1 ? 's' : ''}, ${formatSize(memoryBytes)}`,
    candidates: 'nodes',
    replicasRequested: 0,
    resourceVersion: view.state.revision,
    chosen: choice ? [choice.node] : [],
    contradictions: [...contradictions, ...homelessOf(parts)],
    warnings,
    shortage:
      volumes.length > 0
        ? 'but not together with its volumes'
        : 'but none with failover capacity elsewhere',
    suggestedFix: choice || contradictions.length > 0 ? '' : fixOf(view, fleet, vm, judge),
    parts,
  }

  return buildPlacementReport(judge, frame, options)
}

/** New volumes for which there is no place even alone, few of them in sentences. */
function homelessOf(parts: readonly PlacementReport[]): string[] {
  const homeless = parts.filter(({ placeable }) => !placeable)
  const told = homeless.slice(0, 3).map(({ subject, summary }) => `${subject}: ${summary}`)
  const more = homeless.length - told.length
  return more > 0 ? [...told, `and ${more} more volumes`] : told
}

/** A simple change that helps when tried; empty if there is none. */
function fixOf(view: FleetView, fleet: Fleet, vm: CompiledVm, judge: CandidateEvaluator): string {
  const stages = judge.stages()
  const row = closestRejected(judge, stages)
  if (row < 0) return ''

  const step = judge.steps[stages[row]!]!
  const node = judge.node(row)
  const short = stages[row]! < judge.ruleCount ? null : judge.obstacle(row)
  const column = short ? fleet.columnRow(short.rule) : -1
  if (column >= 0) {
    for (const near of similarlyRejected(judge, stages, row)) {
      const move = vmToMove(view, fleet, vm, near, column, judge.missing(near))
      if (move !== '') return move
    }

    return ''
  }

  const open = maskWithRowAllowed(vm.mask.open, judge, row, step)
  if (!open || !vmFits(fleet, vm, open)) return ''
  if (step === 'node-schedulable') return `keelson node uncordon ${node}`
  if (step === 'selected-node' || step === 'excluded-node') return `allow node ${node}`
  return step === 'taint' ? `tolerate the taint of node ${node}` : ''
}

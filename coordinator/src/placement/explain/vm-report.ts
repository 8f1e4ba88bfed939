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

/** The VM size that the summary prints, as in "4 vCPUs, 16 GiB". */
export interface VmDemandText {
  readonly vcpus: number
  readonly memoryBytes: number
}

/** Optional additions to a VM's report. */
export type VmReportExtras = Pick<ReportFrame, 'also' | 'remark'>

/** Builds the report for a VM and its new volumes. `choice` is null if they do not fit. */
export function vmReport(
  view: FleetView,
  fleet: Fleet,
  vm: CompiledVm,
  { memoryBytes, vcpus }: VmDemandText,
  choice: PlacementChoice | null,
  options: PlaceOptions,
  extra: VmReportExtras = {},
): PlacementReport {
  const evaluator = createNodeEvaluator(fleet, vm)
  const { contradictions, subject, volumes, warnings } = vm

  // Each new volume gets a nested report, with a share of the limit on listed candidates.
  const maxVerdicts = Math.floor(MAX_VERDICTS / (1 + volumes.length))
  const volumeReports = volumes.map((volume, index) => {
    // For an unplaced VM, report where each volume would go on its own.
    const chosenPools = choice
      ? choice.pools[index]!
      : createChooser(fleet, volume.policy.weights).chooseVolume(volume.request, volume.seed)

    return volumeReport(view, fleet, volume, chosenPools ?? [], options, { most: maxVerdicts })
  })

  // Shown if some nodes pass all checks but the VM is not placed: "2 of 5 nodes fit, but not …".
  const shortage =
    volumes.length > 0
      ? 'but not together with its volumes'
      : 'but none with failover capacity elsewhere'

  const mayHaveFix = !choice && contradictions.length === 0
  const reportContents: ReportFrame = {
    ...extra,
    subject,
    want: `${vcpus} vCPU${vcpus > 1 ? 's' : ''}, ${formatSize(memoryBytes)}`,
    candidates: 'nodes',
    replicasRequested: 0,
    resourceVersion: view.state.revision,
    chosen: choice ? [choice.node] : [],
    contradictions: [...contradictions, ...describeUnplaceableVolumes(volumeReports)],
    warnings,
    shortage,
    suggestedFix: mayHaveFix ? suggestFix(view, fleet, vm, evaluator) : '',
    parts: volumeReports,
  }

  return buildPlacementReport(evaluator, reportContents, options)
}

/** Describes up to three new volumes that do not fit even on their own, and counts the rest. */
function describeUnplaceableVolumes(parts: readonly PlacementReport[]): string[] {
  const unplaceable = parts.filter(({ placeable }) => !placeable)
  const descriptions = unplaceable
    .slice(0, 3)
    .map(({ subject, summary }) => `${subject}: ${summary}`)

  const omitted = unplaceable.length - descriptions.length
  return omitted > 0 ? [...descriptions, `and ${omitted} more volumes`] : descriptions
}

/** Suggests a simple change that makes the VM fit in a simulation; empty if none is found. */
function suggestFix(
  view: FleetView,
  fleet: Fleet,
  vm: CompiledVm,
  evaluator: CandidateEvaluator,
): string {
  // Start from the rejected node that came closest to fitting.
  const failedSteps = evaluator.failedSteps()
  const closestNode = closestRejected(evaluator, failedSteps)
  if (closestNode < 0) return ''

  const failedStep = failedSteps[closestNode]!
  const rejectedByRule = failedStep < evaluator.ruleCount
  const obstacle = rejectedByRule ? null : evaluator.obstacle(closestNode)

  // Only resources such as memory have a column; the locality, space and failover checks have none.
  const shortResource = obstacle ? fleet.columnRow(obstacle.rule) : -1
  const lacksResource = shortResource >= 0
  if (lacksResource) {
    // Suggest moving a VM off this node, or off a node with the same shortage.
    for (const candidate of similarlyRejected(evaluator, failedSteps, closestNode)) {
      const move = vmToMove(view, fleet, vm, candidate, shortResource, evaluator.missing(candidate))
      if (move !== '') return move
    }

    return ''
  }

  // Otherwise suggest lifting the rule that rejected the node, as by uncordoning it.
  return suggestLiftingRule(fleet, vm, evaluator, closestNode, evaluator.steps[failedStep]!)
}

/**
 * Suggests how to lift the rule that rejected the node at index `nodeRow`. Empty if the VM
 * still would not fit, or if the rule has no simple fix.
 */
function suggestLiftingRule(
  fleet: Fleet,
  vm: CompiledVm,
  evaluator: CandidateEvaluator,
  nodeRow: number,
  ruleName: string,
): string {
  const node = evaluator.node(nodeRow)
  const relaxedMask = maskWithRowAllowed(vm.mask.open, evaluator, nodeRow, ruleName)
  if (!relaxedMask || !vmFits(fleet, vm, relaxedMask)) return ''
  if (ruleName === 'node-schedulable') return `keelson node uncordon ${node}`
  if (ruleName === 'selected-node' || ruleName === 'excluded-node') return `allow node ${node}`
  return ruleName === 'taint' ? `tolerate the taint of node ${node}` : ''
}

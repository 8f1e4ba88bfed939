/** Builds the placement report for a volume. */
import { formatSize, type PlacementReport } from '@keelson/shared/model'
import type { Fleet, VolumeRequest } from '../fleet/index.ts'
import { type CompiledVolume, volumeContradictions } from '../rules/index.ts'
import type { PlaceOptions } from '../types.ts'
import type { FleetView } from '../view/index.ts'
import { type CandidateEvaluator, createPoolEvaluator } from './evaluate.ts'
import {
  buildPlacementReport,
  closestRejected,
  type ReportFrame,
  similarlyRejected,
} from './report.ts'
import { maskWithRowAllowed, volumeFits, volumeToMove } from './trial.ts'

/** The report of a volume that went to these pool rows of the fleet, or nowhere. */
export function volumeReport(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  chosen: readonly number[],
  options: PlaceOptions,
  extra: Pick<ReportFrame, 'also' | 'most' | 'remark'> = {},
): PlacementReport {
  const judge = createPoolEvaluator(fleet, volume)
  const { replicas, request, subject, warnings } = volume
  const refused = chosen.length === 0
  const impossible = refused ? volumeContradictions(view, volume) : []
  const contradictions = [...volume.contradictions, ...impossible]
  const frame: ReportFrame = {
    ...extra,
    subject,
    want: `${replicas} × ${formatSize(request.sizeBytes)}`,
    candidates: 'nodes with pools',
    replicasRequested: replicas,
    resourceVersion: view.state.revision,
    chosen,
    contradictions,
    warnings,
    shortage: refused ? shortageOf(view, fleet, volume) : '',
    suggestedFix:
      refused && volume.contradictions.length === 0 ? fixOf(view, fleet, volume, judge) : '',
    ...(refused && volume.guaranteed.length > 0 && { remark: guaranteeText(volume) }),
  }

  return buildPlacementReport(judge, frame, options)
}

/** Describes the requirement for which too few nodes fit. */
function shortageOf(view: FleetView, fleet: Fleet, { replicas, request }: CompiledVolume): string {
  if (replicas < 2) return ''

  const nodes = new Set<number>()
  for (let row = 0; row < fleet.poolCount; row++) {
    const free = fleet.poolCapacity[row]! - fleet.poolPromised[row]!
    if (request.pools?.[row] !== 0 && free >= request.sizeBytes) nodes.add(fleet.poolNode[row]!)
  }

  for (const { domains, mode } of request.spread) {
    if (mode === 'PreferDifferent') continue

    const counts = new Map<number, number>()
    for (const node of nodes) counts.set(domains[node]!, (counts.get(domains[node]!) ?? 0) + 1)
    const label = labelOf(view, domains)
    if (mode === 'Different') {
      return `in ${counts.size} of the ${replicas} domains of ${label} that are needed`
    }

    return `at most ${Math.max(0, ...counts.values())} of them in one domain of ${label}`
  }

  return nodes.size < replicas ? `${replicas} are needed` : ''
}

function labelOf(view: FleetView, domains: Int32Array): string {
  if (domains === view.modules()) return 'DRBD, whose versions 8 and 9 do not mix'

  const labels = new Set(view.fleet.nodes.flatMap((node) => Object.keys(node.labels)))
  for (const label of labels) {
    if (view.domains(label, true) === domains || view.domains(label, false) === domains) {
      return label
    }
  }

  return 'the label'
}

/** What a guarantee asks for that a volume without a place may fail. */
function guaranteeText({ guaranteed, replicas }: CompiledVolume): string {
  const asked = guaranteed.map(({ failureDomain: label, maximumPerDomain: most }) => {
    const domain = label.slice(label.lastIndexOf('/') + 1)
    return `at most ${most} of ${replicas} replicas in one ${domain} (label ${label})`
  })

  return `an enforced guarantee allows ${asked.join(' and ')}`
}

/** The first simple change that helps when tried; empty if none does. */
function fixOf(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  judge: CandidateEvaluator,
): string {
  if (judge.rowCount === 0) return 'create a pool: keelson pool create NAME --node NODE …'

  const stages = judge.stages()
  const row = closestRejected(judge, stages)
  return (
    (row >= 0 && fixOfPool(view, fleet, volume, judge, row, stages[row]!)) ||
    fewerReplicas(fleet, volume)
  )
}

function fixOfPool(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  judge: CandidateEvaluator,
  row: number,
  stage: number,
): string {
  const { mask, request } = volume
  const node = judge.node(row)
  const step = judge.steps[stage]!
  if (step === 'space') return roomFix(view, fleet, volume, judge, row)

  const open = maskWithRowAllowed(mask.open, judge, row, step)
  if (!open) return ''
  if (step === 'failure-domain') return labelFix(fleet, volume, open, judge, row)
  if (!volumeFits(fleet, volume, { ...request, pools: open })) return ''
  if (step === 'node-schedulable') return `keelson node uncordon ${node}`
  if (step === 'pool-kind') return `allow ${view.pools[row]!.pool.spec.kind} in the class`
  if (step === 'selected-node' || step === 'excluded-node') return `allow node ${node}`
  return step === 'taint' ? `tolerate the taint of node ${node}` : ''
}

/** A fix that frees space in one of the pools with the smallest shortfall. */
function roomFix(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  judge: CandidateEvaluator,
  row: number,
): string {
  for (const near of similarlyRejected(judge, judge.stages(), row)) {
    const move = volumeToMove(view, fleet, volume, near, judge.missing(near))
    if (move !== '') return move
  }

  const trial = fleet.clone()
  trial.setPoolCapacity(row, fleet.poolPromised[row]! + volume.request.sizeBytes)
  if (!volumeFits(trial, volume, volume.request)) return ''

  const missing = formatSize(judge.missing(row))
  return `add ${missing} to pool ${judge.node(row)}/${judge.pool(row)}`
}

/** A label that puts the node in its own failure domain. */
function labelFix(
  fleet: Fleet,
  volume: CompiledVolume,
  open: Uint8Array,
  judge: CandidateEvaluator,
  row: number,
): string {
  const { request, rules } = volume
  const node = fleet.poolNode[row]!
  const spread = request.spread.map((rule) => {
    if (rule.domains[node]! >= 0) return rule

    const domains = rule.domains.slice()
    domains[node] = domains.reduce((largest, domain) => Math.max(largest, domain), -1) + 1
    return { ...rule, domains }
  })

  const labelled: VolumeRequest = { ...request, pools: open, spread }
  if (!volumeFits(fleet, volume, labelled)) return ''

  const reason = rules.find(({ name }) => name === 'failure-domain')?.check(row) ?? ''
  return `keelson node label ${judge.node(row)} ${reason.slice(reason.lastIndexOf(' ') + 1)}=…`
}

function fewerReplicas(fleet: Fleet, volume: CompiledVolume): string {
  for (let replicas = volume.replicas - 1; replicas > 0; replicas--) {
    if (volumeFits(fleet, volume, { ...volume.request, replicas })) {
      return `${replicas} replica${replicas > 1 ? 's' : ''} would fit`
    }
  }

  return ''
}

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

/** Builds the report for a volume. `chosen` has its pool rows, and is empty if it does not fit. */
export function volumeReport(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  chosen: readonly number[],
  options: PlaceOptions,
  extra: Pick<ReportFrame, 'also' | 'most' | 'remark'> = {},
): PlacementReport {
  const evaluator = createPoolEvaluator(fleet, volume)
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
    shortage: refused ? describeShortage(view, fleet, volume) : '',
    suggestedFix:
      refused && volume.contradictions.length === 0
        ? suggestFix(view, fleet, volume, evaluator)
        : '',
    ...(refused && volume.guaranteed.length > 0 && { remark: guaranteeText(volume) }),
  }

  return buildPlacementReport(evaluator, frame, options)
}

/** Describes the requirement for which too few nodes fit. */
function describeShortage(
  view: FleetView,
  fleet: Fleet,
  { replicas, request }: CompiledVolume,
): string {
  if (replicas < 2) return ''

  const nodes = new Set<number>()
  for (let row = 0; row < fleet.poolCount; row++) {
    const free = fleet.poolCapacity[row]! - fleet.poolProvisioned[row]!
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

/** Names the node label that a domain array was built from, recognizing the array by identity. */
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

/** Describes the replica spread that enforced guarantees require, a possible cause of rejection. */
function guaranteeText({ guaranteed, replicas }: CompiledVolume): string {
  const limits = guaranteed.map(({ failureDomain: label, maximumPerDomain }) => {
    const domain = label.slice(label.lastIndexOf('/') + 1)
    return `at most ${maximumPerDomain} of ${replicas} replicas in one ${domain} (label ${label})`
  })

  return `an enforced guarantee allows ${limits.join(' and ')}`
}

/** Suggests a simple change that makes the volume fit in a simulation; empty if none is found. */
function suggestFix(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  evaluator: CandidateEvaluator,
): string {
  if (evaluator.rowCount === 0) return 'create a pool: keelson pool create NAME --node NODE …'

  const failedSteps = evaluator.failedSteps()
  const row = closestRejected(evaluator, failedSteps)
  const poolFix =
    row >= 0 ? suggestPoolFix(view, fleet, volume, evaluator, row, failedSteps[row]!) : ''

  return poolFix || suggestFewerReplicas(fleet, volume)
}

function suggestPoolFix(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  evaluator: CandidateEvaluator,
  row: number,
  failedStep: number,
): string {
  const { mask, request } = volume
  const node = evaluator.node(row)
  const step = evaluator.steps[failedStep]!
  if (step === 'space') return suggestSpaceFix(view, fleet, volume, evaluator, row)

  const relaxedMask = maskWithRowAllowed(mask.open, evaluator, row, step)
  if (!relaxedMask) return ''
  if (step === 'failure-domain') return suggestLabelFix(fleet, volume, relaxedMask, evaluator, row)
  if (!volumeFits(fleet, volume, { ...request, pools: relaxedMask })) return ''
  if (step === 'node-schedulable') return `keelson node uncordon ${node}`
  if (step === 'pool-kind') return `allow ${view.pools[row]!.pool.spec.kind} in the class`
  if (step === 'selected-node' || step === 'excluded-node') return `allow node ${node}`
  return step === 'taint' ? `tolerate the taint of node ${node}` : ''
}

/** Suggests moving a volume out of a pool that almost fits, or else growing the pool at `row`. */
function suggestSpaceFix(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  evaluator: CandidateEvaluator,
  row: number,
): string {
  for (const candidate of similarlyRejected(evaluator, evaluator.failedSteps(), row)) {
    const move = volumeToMove(view, fleet, volume, candidate, evaluator.missing(candidate))
    if (move !== '') return move
  }

  const trial = fleet.clone()
  trial.setPoolCapacity(row, fleet.poolProvisioned[row]! + volume.request.sizeBytes)
  if (!volumeFits(trial, volume, volume.request)) return ''

  const missing = formatSize(evaluator.missing(row))
  return `add ${missing} to pool ${evaluator.node(row)}/${evaluator.pool(row)}`
}

/** Suggests labeling the node, if the volume would fit with that node in a new failure domain. */
function suggestLabelFix(
  fleet: Fleet,
  volume: CompiledVolume,
  relaxedMask: Uint8Array,
  evaluator: CandidateEvaluator,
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

  const labelled: VolumeRequest = { ...request, pools: relaxedMask, spread }
  if (!volumeFits(fleet, volume, labelled)) return ''

  const reason = rules.find(({ name }) => name === 'failure-domain')?.check(row) ?? ''
  const missingLabel = reason.slice(reason.lastIndexOf(' ') + 1)
  return `keelson node label ${evaluator.node(row)} ${missingLabel}=…`
}

function suggestFewerReplicas(fleet: Fleet, volume: CompiledVolume): string {
  for (let replicas = volume.replicas - 1; replicas > 0; replicas--) {
    if (volumeFits(fleet, volume, { ...volume.request, replicas })) {
      return `${replicas} replica${replicas > 1 ? 's' : ''} would fit`
    }
  }

  return ''
}

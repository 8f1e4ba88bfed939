/** Builds the placement report for a volume. */
import { formatSize, type PlacementReport } from '@keelson/shared/model'
import type { Fleet, VolumeRequest } from '../fleet/index.ts'
import { type CompiledVolume, domainLabelOf, volumeContradictions } from '../rules/index.ts'
import type { PlaceOptions } from '../types.ts'
import { type FleetView, growthToProvision } from '../view/index.ts'
import { type CandidateEvaluator, createPoolEvaluator } from './evaluate.ts'
import {
  buildPlacementReport,
  closestRejected,
  type ReportFrame,
  similarlyRejected,
} from './report.ts'
import { maskWithRowAllowed, volumeFits, volumeToMove } from './trial.ts'

/**
 * Builds the placement report for a volume. `chosen` has the indexes of its pools. If it is empty,
 * the volume does not fit, and the report says why and may suggest a fix.
 */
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

  // Collect the reasons why even an empty cluster would not help: rules that contradict each other,
  // and rules that the topology cannot meet, such as 3 replicas on 2 nodes.
  const topologyConflicts = refused ? volumeContradictions(view, volume) : []
  const contradictions = [...volume.contradictions, ...topologyConflicts]
  const mayHaveFix = refused && volume.contradictions.length === 0

  const reportContents: ReportFrame = {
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
    suggestedFix: mayHaveFix ? suggestFix(view, fleet, volume, evaluator) : '',
    ...(refused && volume.guaranteed.length > 0 && { remark: guaranteeText(volume) }),
  }

  return buildPlacementReport(evaluator, reportContents, options)
}

/**
 * Explains why the nodes with space are not enough for a replicated volume, as a clause that
 * follows "2 of 5 nodes with pools fit, ". Cites the first mandatory failure domain rule that they
 * cannot meet, or else the replica count. Empty if neither applies.
 */
function describeShortage(
  view: FleetView,
  fleet: Fleet,
  { replicas, request }: CompiledVolume,
): string {
  if (replicas < 2) return ''

  const fittingNodes = nodesWithSpaceFor(fleet, request)
  for (const { domains, maximumPerDomain, mode } of request.spread) {
    if (mode === 'PreferDifferent') continue

    const label = labelOf(view, domains)
    const labelledNodes = [...fittingNodes].filter((node) => domains[node]! >= 0)
    const nodesByDomain = Map.groupBy(labelledNodes, (node) => domains[node])
    const domainSizes = [...nodesByDomain.values()].map((nodes) => nodes.length)

    if (mode === 'Same') {
      const largest = Math.max(0, ...domainSizes)
      if (largest < replicas) return `at most ${largest} of them in one domain of ${label}`
      continue
    }

    // The mode is 'Different': each domain may hold at most `maximumPerDomain` replicas.
    const neededDomains = Math.ceil(replicas / maximumPerDomain)
    if (domainSizes.length < neededDomains) {
      return `in ${domainSizes.length} of the ${neededDomains} domains of ${label} that are needed`
    }

    const possibleReplicas = domainSizes.reduce(
      (sum, size) => sum + Math.min(size, maximumPerDomain),
      0,
    )
    if (possibleReplicas < replicas) {
      const limit = `at most ${maximumPerDomain} in one domain of ${label}`
      return `enough for ${possibleReplicas} replicas with ${limit}`
    }
  }

  return fittingNodes.size < replicas ? `${replicas} are needed` : ''
}

/** The nodes with an allowed pool that has space for one replica of the volume. */
function nodesWithSpaceFor(fleet: Fleet, request: VolumeRequest): Set<number> {
  const nodes = new Set<number>()
  for (let pool = 0; pool < fleet.poolCount; pool++) {
    const free = fleet.poolCapacity[pool]! - fleet.poolProvisioned[pool]!
    const isAllowed = request.pools?.[pool] !== 0
    if (isAllowed && free >= request.sizeBytes) nodes.add(fleet.poolNode[pool]!)
  }

  return nodes
}

/**
 * Finds the name of a spread rule's node label, such as "rack", for a message. A compiled rule has
 * only `domains`, the failure domain number of each node. The view caches these arrays by label, so
 * the label is the one for which the view returns this very array.
 */
function labelOf(view: FleetView, domains: Int32Array): string {
  // One array groups the nodes by DRBD version instead of by a label.
  if (domains === view.modules()) return 'DRBD, whose versions 8 and 9 do not mix'

  return domainLabelOf(view, domains) ?? 'the label'
}

/** Describes the replica spread that enforced guarantees require, a possible cause of rejection. */
function guaranteeText({ guaranteed, replicas }: CompiledVolume): string {
  const limits = guaranteed.map(({ failureDomain: label, maximumPerDomain }) => {
    const unprefixedLabel = label.slice(label.lastIndexOf('/') + 1)
    const domain = `${unprefixedLabel} (label ${label})`
    return `at most ${maximumPerDomain} of ${replicas} replicas in one ${domain}`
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

  // Prefer a fix for the rejected pool that came closest to fitting.
  const failedSteps = evaluator.failedSteps()
  const closestPool = closestRejected(evaluator, failedSteps)
  const hasRejectedPool = closestPool >= 0
  const poolFix = hasRejectedPool
    ? suggestPoolFix(view, fleet, volume, evaluator, closestPool, failedSteps[closestPool]!)
    : ''

  return poolFix || suggestFewerReplicas(fleet, volume)
}

/**
 * Suggests how to make the pool at `poolRow` pass the check that rejected it (`failedStep`).
 * Returns an empty string if there is no simple fix, or if the volume still would not fit.
 */
function suggestPoolFix(
  view: FleetView,
  fleet: Fleet,
  volume: CompiledVolume,
  evaluator: CandidateEvaluator,
  poolRow: number,
  failedStep: number,
): string {
  const { mask, request } = volume
  const node = evaluator.node(poolRow)
  const checkName = evaluator.steps[failedStep]!
  if (checkName === 'space') return suggestSpaceFix(view, fleet, volume, evaluator, poolRow)

  // Simulate waiving the failed rule for this pool. That is no use if another rule rejects it too.
  const relaxedMask = maskWithRowAllowed(mask.open, evaluator, poolRow, checkName)
  if (!relaxedMask) return ''

  // A missing failure domain label needs its own simulation, which also gives the node a domain.
  if (checkName === 'failure-domain') {
    return suggestLabelFix(fleet, volume, relaxedMask, evaluator, poolRow)
  }

  if (!volumeFits(fleet, volume, { ...request, pools: relaxedMask })) return ''
  if (checkName === 'node-schedulable') return `keelson node uncordon ${node}`
  if (checkName === 'pool-kind') return `allow ${view.pools[poolRow]!.pool.spec.kind} in the class`
  if (checkName === 'selected-node' || checkName === 'excluded-node') return `allow node ${node}`
  return checkName === 'taint' ? `tolerate the taint of node ${node}` : ''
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

  // No move helps. Simulate growing the pool just enough for one more replica.
  const trial = fleet.clone()
  trial.setPoolCapacity(row, fleet.poolProvisioned[row]! + volume.request.sizeBytes)
  if (!volumeFits(trial, volume, volume.request)) return ''

  const missing = formatSize(growthToProvision(view.pools[row]!, evaluator.missing(row)))
  return `add ${missing} to pool ${evaluator.node(row)}/${evaluator.pool(row)}`
}

/**
 * Suggests the command that adds a missing failure domain label to the node of the pool at `row`;
 * empty if the volume still would not fit. `relaxedMask` has the allowed pools, including this one.
 */
function suggestLabelFix(
  fleet: Fleet,
  volume: CompiledVolume,
  relaxedMask: Uint8Array,
  evaluator: CandidateEvaluator,
  row: number,
): string {
  const { request, rules } = volume
  const node = fleet.poolNode[row]!

  // Simulate the label: wherever the node has no domain, give it a new domain of its own.
  const spread = request.spread.map((rule) => {
    if (rule.domains[node]! >= 0) return rule

    const domains = rule.domains.slice()
    const highestDomain = domains.reduce((highest, domain) => Math.max(highest, domain), -1)
    domains[node] = highestDomain + 1
    return { ...rule, domains }
  })

  const labelled: VolumeRequest = { ...request, pools: relaxedMask, spread }
  if (!volumeFits(fleet, volume, labelled)) return ''

  // The rule's rejection message ends with the name of the missing label.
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

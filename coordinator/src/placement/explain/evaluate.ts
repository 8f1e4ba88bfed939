/**
 * Evaluates each candidate for a placement report, with the same rules and costs as the scheduler.
 */
import { inOneUnit } from '@keelson/shared/bit-rate'
import { formatSize, type ScorePart } from '@keelson/shared/model'
import {
  type CapacityObstacle,
  type ChooseWeights,
  type Costs,
  canReserveFailover,
  createCosts,
  standaloneVolumeWeights,
  vmObstacle,
  vmScoreParts,
  volumeObstacle,
  volumeScoreParts,
} from '../choose/index.ts'
import { type Fleet, LINK_COLUMN, type VmRequest } from '../fleet/index.ts'
import { formatColumnAmount } from '../guarantee/index.ts'
import { type CompiledVm, type CompiledVolume, preferencePart } from '../rules/index.ts'
import type { RawScores } from './scores.ts'

/** Evaluates the candidates of one demand; rows are nodes or pools. */
export interface CandidateEvaluator {
  readonly rowCount: number
  /** Names of the rules and then of the capacity checks, in the order they are applied. */
  readonly steps: readonly string[]
  /** How many of the steps are rules. */
  readonly ruleCount: number
  /** A candidate's node row. */
  nodeOf(row: number): number
  node(row: number): string
  /** Empty if the candidates are nodes. */
  pool(row: number): string
  /** For each candidate the index of the step it fails first; -1 if it passes all. */
  failedSteps(): Int32Array
  /** The first capacity check that a candidate fails; null if it fits. */
  obstacle(row: number): CapacityObstacle | null
  /**
   * The shortfall in that check's unit. It exceeds the demand if the candidate is overcommitted.
   */
  missing(row: number): number
  /** Why a step rejects the candidate, with numbers; null if it does not. */
  reason(row: number, step: number): string | null
  /** A candidate's cost in the search; lower is better. */
  cost(row: number): number
  /** A candidate's score components, before normalization. */
  scores(row: number): RawScores
}

/**
 * Creates the evaluator that tells a placement report why each pool can or cannot hold a replica of
 * the volume, and how it scores. A row is a pool index. The steps are the volume's rules in order,
 * followed by the check for free space.
 */
export function createPoolEvaluator(fleet: Fleet, volume: CompiledVolume): CandidateEvaluator {
  const { mask, policy, preferences, request, rules } = volume
  const { poolCapacity, poolNode, poolProvisioned } = fleet

  // Without the filter of allowed pools, so that space and cost are judged apart from the rules.
  const requestForAnyPool = { ...request, pools: undefined }
  let costs: Costs | undefined
  const steps = [...rules.map(({ name }) => name), 'space']
  const spaceStep = rules.length

  return {
    rowCount: fleet.poolCount,
    steps,
    ruleCount: rules.length,
    nodeOf: (row) => poolNode[row]!,
    node: (row) => fleet.nodes[poolNode[row]!]!.name,
    pool: (row) => fleet.pools[row]!.name,
    failedSteps() {
      const failedStepByRow = new Int32Array(fleet.poolCount)
      const { sizeBytes } = request
      for (let row = 0; row < failedStepByRow.length; row++) {
        // `mask.failed` numbers the rules from 1, so this is -1 if the pool passes them all.
        const failedRule = mask.failed[row]! - 1
        const lacksSpace = failedRule < 0 && poolProvisioned[row]! + sizeBytes > poolCapacity[row]!
        failedStepByRow[row] = lacksSpace ? spaceStep : failedRule
      }

      return failedStepByRow
    },
    obstacle: (row) => volumeObstacle(fleet, requestForAnyPool, row),
    missing: (row) => request.sizeBytes - (poolCapacity[row]! - poolProvisioned[row]!),
    reason(row, step) {
      if (step < spaceStep) return rules[step]!.check(row)

      const obstacle = volumeObstacle(fleet, requestForAnyPool, row)
      return obstacle && spaceReason(obstacle)
    },
    cost(row) {
      costs ??= createCosts(fleet, standaloneVolumeWeights(policy.weights))
      return costs.replica(requestForAnyPool, row)
    },
    scores: (row) => ({
      costs: withoutPreference(
        volumeScoreParts(fleet, requestForAnyPool, row, standaloneVolumeWeights(policy.weights)),
      ),
      merits: preferencePart(preferences, policy.weights.preference ?? 1, poolNode[row]!),
    }),
  }
}

function spaceReason({ has, needs }: CapacityObstacle): string {
  return `needs ${formatSize(needs)}, ${formatSize(has)} can be provisioned`
}

/**
 * Creates the evaluator that tells a placement report why each node can or cannot run the VM, and
 * how it scores. A row is a node index. The steps are the VM's rules in order, followed by the
 * capacity checks.
 */
export function createNodeEvaluator(fleet: Fleet, vm: CompiledVm): CandidateEvaluator {
  const { mask, policy, preferences, request, rules } = vm
  const { weights } = policy
  const capacityChecks = capacityCheckNames(fleet, request)
  const steps = [...rules.map(({ name }) => name), ...capacityChecks.map(stepName)]
  let costs: Costs | undefined

  return {
    rowCount: fleet.nodeCount,
    steps,
    ruleCount: rules.length,
    nodeOf: (row) => row,
    node: (row) => fleet.nodes[row]!.name,
    pool: () => '',
    failedSteps() {
      const failedStepByRow = new Int32Array(fleet.nodeCount)
      const withoutFailover: VmRequest = { ...request, failoverMode: 'None' }
      const hasFailoverNode = createFailoverCheck(fleet, request)
      for (let row = 0; row < failedStepByRow.length; row++) {
        // `mask.failed` numbers the rules from 1, so this is -1 if the node passes them all.
        failedStepByRow[row] = mask.failed[row]! - 1
        if (failedStepByRow[row]! >= 0) continue

        // Failover ('standby') is checked separately, because `vmObstacle` would rescan all nodes.
        const obstacle = vmObstacle(fleet, withoutFailover, row)
        if (!obstacle && hasFailoverNode(row)) continue

        const failedCheck = obstacle?.rule ?? 'standby'
        failedStepByRow[row] = rules.length + capacityChecks.indexOf(failedCheck)
      }

      return failedStepByRow
    },
    obstacle: (row) => vmObstacle(fleet, request, row),
    missing(row) {
      const obstacle = vmObstacle(fleet, request, row)
      return obstacle ? obstacle.needs - obstacle.has : 0
    },
    reason(row, step) {
      if (step < rules.length) return rules[step]!.check(row)

      const obstacle = obstacleOfCheck(fleet, request, row, capacityChecks[step - rules.length]!)
      return obstacle && (linkReason(fleet, row, obstacle) ?? vmReason(obstacle))
    },
    cost(row) {
      costs ??= createCosts(fleet, weights)
      const remoteVolumes = request.attached.filter(
        (replicaNodes) => !replicaNodes.includes(row),
      ).length

      const localityPenalty = request.locality === 'Ignored' ? 0 : remoteVolumes * costs.locality
      return costs.vm(request, row) + localityPenalty
    },
    scores: (row) => ({
      costs: withoutPreference(vmScoreParts(fleet, request, row, weights)),
      merits: [
        ...localityPart(request, weights, row),
        ...preferencePart(preferences, weights.preference ?? 1, row),
      ],
    }),
  }
}

/**
 * The name of a capacity check in reports. All bandwidth checks appear as "link", because users
 * need not know which networks share a link.
 */
function stepName(checkName: string): string {
  return checkName.startsWith(LINK_COLUMN) ? 'link' : checkName
}

/** Names of the quantities that can exclude a node for a VM, in the order they are checked. */
function capacityCheckNames({ columns }: Fleet, request: VmRequest): string[] {
  const { amounts, locality, failoverMode, volumes } = request
  return [
    ...amounts.map(({ column }) => columns[column]!.name),
    ...(locality === 'Required' ? ['locality'] : []),
    ...(locality === 'Required' && volumes.length > 0 ? ['space'] : []),
    ...(failoverMode === 'None' ? [] : ['standby']),
  ]
}

/**
 * Creates a predicate that tells whether a VM on a given node would find a failover node; always
 * true if the VM needs none. The predicate runs for every node, so nodes that could never be the
 * failover node are filtered out in advance.
 */
function createFailoverCheck(fleet: Fleet, request: VmRequest): (node: number) => boolean {
  const { amounts, nodes: allowedNodes, failoverMode } = request
  if (failoverMode === 'None') return () => true

  const { lossDomains } = fleet
  const candidates: number[] = []
  for (let candidate = 0; candidate < fleet.nodeCount; candidate++) {
    // NO_DOMAIN tests the best case, in which no other VM fails over to the node at the same time.
    const isAllowed = allowedNodes?.[candidate] !== 0
    if (isAllowed && canReserveFailover(fleet, amounts, candidate, NO_DOMAIN)) {
      candidates.push(candidate)
    }
  }

  return (node) => {
    const domain = lossDomains[node]!
    return candidates.some((candidate) => canReserveFailover(fleet, amounts, candidate, domain))
  }
}

/** A failure domain with no failover load. */
const NO_DOMAIN = -1

/**
 * Runs only the named capacity check on a node, and returns the shortage or null. `checkName` is a
 * resource such as "memory", or "locality", "space" or "standby" (failover capacity).
 */
function obstacleOfCheck(
  fleet: Fleet,
  request: VmRequest,
  node: number,
  checkName: string,
): CapacityObstacle | null {
  // `vmObstacle` stops at the first failure, so strip the request of all other demands. The
  // failover check needs all amounts, and the space check runs only as part of the locality check.
  const column = fleet.columnRow(checkName)
  const reducedRequest: VmRequest = {
    ...request,
    amounts: request.amounts.filter(
      (amount) => checkName === 'standby' || amount.column === column,
    ),
    locality: checkName === 'locality' || checkName === 'space' ? request.locality : 'Ignored',
    failoverMode: checkName === 'standby' ? request.failoverMode : 'None',
    volumes: checkName === 'space' ? request.volumes : [],
    attached: checkName === 'locality' ? request.attached : [],
  }

  const obstacle = vmObstacle(fleet, reducedRequest, node)
  return obstacle?.rule === checkName ? obstacle : null
}

/** Describes a VM's failed capacity check on a node, with the needed and available amounts. */
function vmReason({ column = 'memory', has, needs, rule, volume }: CapacityObstacle): string {
  if (rule === 'cpu') {
    return `needs ${formatCpus(needs)} of CPU, ${formatCpus(Math.max(0, has))} are left`
  }

  if (rule === 'locality') return `has local replicas of ${has} of the VM's ${needs} volumes`

  // No other node can reserve failover capacity. `column` names the resource that is short.
  if (rule === 'standby') {
    const format = (amount: number) =>
      column === 'memory' ? formatSize(amount) : formatColumnAmount(column, amount)

    return (
      `a guarantee requires reserving ${format(needs)} in another failure domain; at most ` +
      `${format(has)} is available`
    )
  }

  if (rule === 'space') {
    return `needs ${formatSize(needs)} for ${volume}, ${formatSize(has)} can be provisioned`
  }

  if (rule.startsWith('device/')) {
    return `needs ${needs} of ${rule.slice('device/'.length)}, ${Math.max(0, has)} are left`
  }

  return `needs ${formatSize(needs)} of ${rule}, ${formatSize(Math.max(0, has))} are left`
}

/** Describes a bandwidth shortage; undefined if the obstacle is not a network link. */
function linkReason(
  fleet: Fleet,
  node: number,
  { has: left, needs: requested, rule: resourceName }: CapacityObstacle,
): string | undefined {
  const { links: linkNameByResource, name: nodeName } = fleet.nodes[node]!
  const link = linkNameByResource?.[resourceName]
  if (link === undefined) return undefined

  const capacity = fleet.columns[fleet.columnRow(resourceName)]!.capacity[node]!
  if (capacity === 0) return `link ${link} of ${nodeName} is down`

  const { numbers, unit } = inOneUnit(Math.max(0, left), capacity, requested)
  const [leftInUnit, capacityInUnit, requestedInUnit] = numbers
  return (
    `link ${link} of ${nodeName} has ${leftInUnit} of ${capacityInUnit} ${unit} left, ` +
    `${requestedInUnit} ${requestedInUnit === 1 ? 'is' : 'are'} requested`
  )
}

function formatCpus(millis: number): string {
  return `${(millis / 1000).toFixed(millis % 1000 === 0 ? 0 : 2)}`
}

/**
 * Drops disabled parts and the preference cost: reports count the satisfied preferences instead.
 */
function withoutPreference(parts: readonly ScorePart[]): ScorePart[] {
  return parts.filter(({ name, weight }) => name !== 'preference' && weight > 0)
}

/**
 * The score component for a VM that prefers local replicas: the fraction of its existing volumes
 * with a replica on the node. Empty if the VM has no such preference or no such volumes.
 */
function localityPart(
  { attached, locality }: VmRequest,
  weights: ChooseWeights,
  node: number,
): ScorePart[] {
  if (locality !== 'Preferred' || attached.length === 0) return []

  const localVolumes = attached.filter((replicaNodes) => replicaNodes.includes(node)).length

  // The locality weight applies per volume, so scale it up to match the fraction.
  const weight = (weights.locality ?? 1) * attached.length
  return [{ name: 'locality', value: localVolumes / attached.length, weight }]
}

/** Assigns failover nodes to VMs that lack one, as after enabling a guarantee. */
import { canReserveFailover } from '../choose/index.ts'
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import { evaluateLoss, survivingDataNodes } from './loss.ts'
import { maskAllows, type PlacedRules } from './rules.ts'
import { nodesWithData } from './survival.ts'

/** A VM and the node that is to reserve capacity for it. */
export interface FailoverAssignment {
  readonly vm: string
  /** Node row. */
  readonly failoverNode: number
}

export interface FailoverAssignments {
  /** VMs whose failover node changes. */
  readonly assigned: readonly FailoverAssignment[]
  /** VMs that a guarantee covers but that have no possible failover node. */
  readonly impossible: readonly string[]
}

/** Maximum domains whose failover nodes are reassigned: each needs a search. */
const MAX_REASSIGNED_DOMAINS = 16

/**
 * Finds failover nodes for the VMs that an N+1 guarantee covers but that lack a usable one. Returns
 * the changed assignments and the VMs for which no node qualifies, without modifying the fleet.
 *
 * Capacity is reserved for the loss of one domain of `fleet.lossLabel`, such as a rack. That also
 * covers any domain nested in it, including single nodes.
 */
export function assignFailoverNodes(fleet: Fleet, rules: PlacedRules): FailoverAssignments {
  const trial = fleet.clone()
  const offlineNodes = rules.offline ?? new Uint8Array(fleet.nodeCount)
  const lacking = vmsLackingFailoverNode(trial, rules)
  for (const vm of lacking) trial.putVm({ ...vm, failoverNode: -1 })

  // With the unusable assignments cleared, assign greedily, largest VM first.
  for (const { name } of largestFirst(fleet, lacking)) {
    const vm = trial.vms.get(name)!
    const failoverNode = bestFailoverNode(trial, rules, vm, offlineNodes)
    if (failoverNode >= 0) trial.putVm({ ...vm, failoverNode })
  }

  const unassignedVms = () =>
    trial.vms.byName((vm) => vm.failoverNode < 0 && guaranteeCovers(rules, vm))

  // Only one domain is lost at a time, so VMs compete for failover capacity only with VMs of their
  // own domain. Where some got none, reassign all VMs of that domain together.
  const domains = new Set(unassignedVms().map(({ node }) => fleet.lossDomains[node]!))
  for (const domain of [...domains].slice(0, MAX_REASSIGNED_DOMAINS)) {
    reassignDomain(trial, rules, domain)
  }

  const assigned = trial.vms
    .byName(
      ({ name, failoverNode }) =>
        failoverNode >= 0 && failoverNode !== fleet.vms.get(name)!.failoverNode,
    )
    .map(({ name, failoverNode }) => ({ vm: name, failoverNode }))

  return { assigned, impossible: unassignedVms().map(({ name }) => name) }
}

/** Whether a guarantee covers a VM. A pinned VM is not covered: it cannot restart elsewhere. */
export function guaranteeCovers(
  rules: PlacedRules,
  { name, pinned }: Pick<PlacedVm, 'name' | 'pinned'>,
) {
  return !pinned && rules.vm(name).failoverMode !== 'None'
}

/**
 * The covered VMs whose failover node is missing, in the VM's own failure domain, offline, excluded
 * by rules, without a required replica, or short of the capacity that it reserves.
 */
export function vmsLackingFailoverNode(fleet: Fleet, rules: PlacedRules): PlacedVm[] {
  const shortageCache = new Map<string, boolean>()
  return fleet.vms.byName((vm) => {
    if (!guaranteeCovers(rules, vm)) return false

    const { node, failoverNode } = vm
    if (failoverNode < 0 || !isAllowedFailoverNode(fleet, rules, vm, failoverNode)) return true

    const domain = fleet.lossDomains[node]!
    const key = `${failoverNode}/${domain}`
    const lacksCapacity =
      shortageCache.get(key) ?? lacksFailoverCapacity(fleet, failoverNode, domain)

    shortageCache.set(key, lacksCapacity)
    return lacksCapacity
  })
}

/**
 * Whether a node lacks capacity for the VMs that fail over to it from `domain`. An overcommitted
 * resource counts only if those VMs need some of it.
 */
function lacksFailoverCapacity({ columns }: Fleet, node: number, domain: number): boolean {
  return columns.some(
    ({ capacity, reserve, used }) =>
      reserve !== undefined &&
      reserve.inbound(node, domain) > 0 &&
      used[node]! + reserve.inbound(node, domain) > capacity[node]!,
  )
}

/** Whether a node may be a VM's failover node, ignoring capacity. Replicas still syncing count. */
export function isAllowedFailoverNode(
  { lossDomains, poolNode, volumes }: Fleet,
  rules: PlacedRules,
  vm: PlacedVm,
  failoverNode: number,
): boolean {
  const { nodes: allowedNodes, failoverMode: mode } = rules.vm(vm.name)
  if (lossDomains[failoverNode] === lossDomains[vm.node]) return false
  if (rules.offline?.[failoverNode] === 1 || !maskAllows(allowedNodes, failoverNode)) return false

  // Only the mode 'Replica' also requires a replica of each of the VM's volumes on the node.
  if (mode !== 'Replica') return true
  return vm.volumes.every((name) => {
    const pools = volumes.get(name)?.pools
    return pools === undefined || pools.some((pool) => poolNode[pool] === failoverNode)
  })
}

/**
 * Tries to protect more VMs of one failure domain by choosing all their failover nodes together.
 * Simulates the loss of the domain, and takes the node where each VM restarts as its failover node
 * in `trial`. Changes nothing unless this would protect a VM that has no failover node yet.
 */
function reassignDomain(trial: Fleet, rules: PlacedRules, domain: number): void {
  const { lossDomains } = trial
  const nodes = [...lossDomains.keys()].filter((node) => lossDomains[node] === domain)
  const vms = trial.vms.byName(
    (vm) => lossDomains[vm.node] === domain && guaranteeCovers(rules, vm),
  )

  // `restarts` maps each VM that would find capacity to the node on which it would restart.
  const loss = { name: '', nodes, vms, volumes: [] }
  const { restarts } = evaluateLoss(trial, withReplicaModeEnforced(rules), loss)
  const alreadyProtectedCount = vms.filter(
    ({ name, failoverNode }) => failoverNode >= 0 && restarts.has(name),
  ).length

  const protectsMoreVms = restarts.size > alreadyProtectedCount
  if (!protectsMoreVms) return

  // Release all old reservations first, so that they do not block the new ones.
  const restartable = vms.filter(({ name }) => restarts.has(name))
  for (const vm of restartable) trial.putVm({ ...vm, failoverNode: -1 })

  for (const vm of restartable) {
    const failoverNode = restarts.get(vm.name)!
    if (canReserveFailover(trial, vm.amounts, failoverNode, domain)) {
      trial.putVm({ ...vm, failoverNode })
    }
  }
}

/**
 * The rules with local replicas required for VMs in the failover mode 'Replica'. A simulated loss
 * restarts such a VM on any node, but only a node with its replicas may be its failover node.
 */
function withReplicaModeEnforced(rules: PlacedRules): PlacedRules {
  return {
    ...rules,
    vm(name) {
      const vmRules = rules.vm(name)
      return vmRules.failoverMode === 'Replica' ? { ...vmRules, locality: 'Required' } : vmRules
    },
  }
}

/** Sorts in place by each VM's largest resource demand, relative to the largest node. */
function largestFirst({ columns }: Fleet, vms: PlacedVm[]): PlacedVm[] {
  // At least 1, so that it is a safe divisor.
  const maxCapacity = columns.map(({ capacity }) => capacity.reduce((a, b) => Math.max(a, b), 1))
  const size = ({ amounts }: PlacedVm) =>
    amounts.reduce(
      (largest, { amount, column }) => Math.max(largest, amount / maxCapacity[column]!),
      0,
    )

  const sizes = new Map(vms.map((vm) => [vm, size(vm)]))
  return vms.sort((a, b) => sizes.get(b)! - sizes.get(a)! || (a.name < b.name ? -1 : 1))
}

/** Candidate failover nodes to compare; more would barely improve the result. */
const MAX_CANDIDATES = 64

/**
 * Picks a failover node for a VM that has none in the fleet yet: of the first MAX_CANDIDATES
 * eligible nodes, the one whose reserve grows least relative to its capacity. Returns -1 if none
 * qualifies. `lost` has 1 for each node that is unavailable, along with its replicas.
 */
export function bestFailoverNode(
  fleet: Fleet,
  rules: PlacedRules,
  vm: PlacedVm,
  lost: Uint8Array,
): number {
  const { nodeCount, lossDomains } = fleet
  const { nodes: allowedNodes, failoverMode } = rules.vm(vm.name)
  const vmDomain = lossDomains[vm.node]!

  // If the VM must restart next to its replicas, only the nodes that hold them are candidates. The
  // failover mode 'Replica' always demands that; `survivingDataNodes` checks whether the VM's
  // locality rule does. Undefined means that all nodes are candidates.
  const dataNodes =
    failoverMode === 'Replica'
      ? nodesWithAllData(fleet, rules, vm, lost)
      : survivingDataNodes(fleet, rules, vm, lost)

  const candidateCount = dataNodes ? dataNodes.length : nodeCount

  let best = -1
  let leastGrowth = Infinity
  let compared = 0
  for (let offset = 0; offset < candidateCount && compared < MAX_CANDIDATES; offset++) {
    // Starting after the VM's own node spreads the failover nodes.
    const node = dataNodes ? dataNodes[offset]! : (vm.node + 1 + offset) % nodeCount
    if (lossDomains[node] === vmDomain || lost[node] === 1 || !maskAllows(allowedNodes, node)) {
      continue
    }

    if (!canReserveFailover(fleet, vm.amounts, node, vmDomain)) continue

    compared++

    const growth = reserveGrowth(fleet, vm, node, vmDomain)
    if (growth >= leastGrowth) continue

    best = node
    leastGrowth = growth
    if (growth === 0) break
  }

  return best
}

/** The surviving nodes with an up-to-date replica of each volume; undefined without volumes. */
function nodesWithAllData(
  fleet: Fleet,
  rules: PlacedRules,
  { volumes }: PlacedVm,
  lost: Uint8Array,
): number[] | undefined {
  const [nodesOfFirstVolume, ...nodesOfOtherVolumes] = volumes
    .flatMap((name) => fleet.volumes.get(name) ?? [])
    .map((volume) => nodesWithData(fleet, volume, rules.copies(volume.name), lost))

  return nodesOfFirstVolume?.filter((node) =>
    nodesOfOtherVolumes.every((nodes) => nodes.includes(node)),
  )
}

/**
 * How much a node's failover reserve would grow to cover one more VM from `domain`, as a share of
 * the node's capacity, summed over resources. A node reserves for the worst single domain, so the
 * growth is 0 if the current reserve is already large enough.
 */
function reserveGrowth(
  { columns }: Fleet,
  { amounts }: PlacedVm,
  node: number,
  domain: number,
): number {
  let growth = 0
  for (const { amount, column } of amounts) {
    const { capacity, reserve } = columns[column]!
    if (!reserve) continue

    const loadWithVm = reserve.inbound(node, domain) + amount
    const currentReserve = reserve.byNode[node]!
    const increase = loadWithVm - currentReserve
    if (increase > 0) growth += increase / Math.max(1, capacity[node]!)
  }

  return growth
}

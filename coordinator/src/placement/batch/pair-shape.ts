/**
 * Converts a VM request to the problem of pairing primary and failover nodes (see `pairs.ts`), and
 * a solution back to placements.
 */
import type { Amount, Fleet, PlacementChoice, VmRequest, VolumeRequest } from '../fleet/index.ts'
import type { PairPlan, PairProblem } from './pairs.ts'

/** More than any node can hold. */
const UNLIMITED = 2 ** 30
/** Maximum of nodes times groups that is treated as one problem. */
const MAX_CELLS = 4e6

/**
 * Expresses each node's free capacity in whole copies of a VM that occupies a pair of nodes: one
 * runs it, and the other holds its second replica or failover capacity. Preferences are ignored.
 * `within` has 1 for the nodes that may run VMs; the second node may be elsewhere.
 *
 * Returns undefined if the request does not fit this model (see `isPairRequest`), or if nodes ×
 * failure groups (sets of nodes that fail together) exceeds `maxCells`.
 */
export function toPairProblem(
  fleet: Fleet,
  request: VmRequest,
  within?: Uint8Array,
  maxCells = MAX_CELLS,
): PairProblem | undefined {
  if (!isPairRequest(request)) return undefined

  // Free capacity is divided by each amount to count copies.
  if (request.amounts.some(({ amount }) => amount <= 0)) return undefined

  // A pair request has one volume or none.
  const [volume] = request.volumes
  const groupOf = groupsOf(fleet, request, volume)
  if (!groupOf) return undefined

  const { nodeCount } = fleet
  const groupCount = groupOf.reduce((highest, group) => Math.max(highest, group), -1) + 1
  if (nodeCount * groupCount > maxCells) return undefined

  const pairChecks = createPairChecks(fleet, request, volume)

  // For each node: the VMs that it can run, the replicas that it can store, and the VMs that it can
  // run in total after the loss of each group.
  const maxVmsByNode = new Int32Array(nodeCount)
  const replicaCapacity = new Int32Array(nodeCount)
  const vmCapacityAfterLoss = new Int32Array(nodeCount * groupCount)
  const representatives = representativesOf(groupOf, groupCount)
  for (let node = 0; node < nodeCount; node++) {
    const replicaSlots = volume ? replicaSlotsOnNode(fleet, volume, node) : UNLIMITED
    const mayRunVms = request.nodes?.[node] !== 0 && within?.[node] !== 0
    if (mayRunVms) {
      maxVmsByNode[node] = maxRunningVms(fleet, request.amounts, node, replicaSlots)
    }

    if (!pairChecks.canBeSecond(node)) {
      // The node stores only its own VMs' replicas, and its capacity after any loss stays 0.
      replicaCapacity[node] = maxVmsByNode[node]!
      continue
    }

    replicaCapacity[node] = replicaSlots

    for (let group = 0; group < groupCount; group++) {
      // The nodes of a group are interchangeable, so one node stands for the whole group.
      const representative = representatives[group]!
      if (!pairChecks.canPair(representative, node)) continue

      vmCapacityAfterLoss[node * groupCount + group] =
        request.failoverMode === 'None'
          ? UNLIMITED
          : maxVmsAfterFailover(fleet, request, node, representative)
    }
  }

  return {
    nodeCount,
    groupCount,
    groupOf,
    primaries: maxVmsByNode,
    replicas: replicaCapacity,
    vmSlots: vmCapacityAfterLoss,
  }
}

/**
 * Whether each copy of a request occupies exactly two nodes. Either the VM has one volume with two
 * replicas, runs on one of them and fails over to the other or nowhere, or it has no volumes and
 * may fail over to any node.
 */
export function isPairRequest({
  amounts,
  attached,
  locality,
  numa,
  failoverMode,
  volumes,
}: VmRequest): boolean {
  // The pair model has no notion of existing volumes or NUMA cells.
  if (attached.length > 0 || numa) return false

  // Without volumes, only resource amounts can limit the number of copies.
  if (volumes.length === 0) return failoverMode === 'Any' && amounts.length > 0

  return (
    volumes.length === 1 &&
    volumes[0]!.replicas === 2 &&
    locality === 'Required' &&
    failoverMode !== 'Any'
  )
}

/** The volume's mandatory rules for spreading replicas, without those that are only preferred. */
function strictRules(volume: VolumeRequest | undefined): VolumeRequest['spread'] {
  return (volume?.spread ?? []).filter(({ mode }) => mode !== 'PreferDifferent')
}

/**
 * Maps each node to its failure group: the nodes that fail together with it, such as its rack.
 *
 * The pair search needs the nodes of a group to be interchangeable. So this returns undefined if a
 * mandatory replica rule tells them apart, as when replicas must be on different power feeds and
 * one rack has two feeds.
 */
function groupsOf(
  fleet: Fleet,
  request: VmRequest,
  volume: VolumeRequest | undefined,
): Int32Array | undefined {
  // Without failover, every node is its own group, which the empty label selects.
  if (request.failoverMode === 'None') return fleet.domainsOf('')

  const groupOf = fleet.lossDomains
  for (const { domains, mode, maximumPerDomain } of strictRules(volume)) {
    const allowsSharedDomain = mode === 'Different' && maximumPerDomain > 1

    // Compare each node's domain with that of the previous node of its group.
    const lastDomainByGroup = new Map<number, number>()
    for (const [node, group] of groupOf.entries()) {
      const domain = domains[node]!
      const lastDomain = lastDomainByGroup.get(group)
      if (lastDomain !== undefined && lastDomain !== domain) {
        // Harmless if the rule lets two replicas share a domain and both nodes have its label.
        const eitherLacksLabel = domain < 0 || lastDomain < 0
        if (!allowsSharedDomain || eitherLacksLabel) return undefined
      }

      lastDomainByGroup.set(group, domain)
    }
  }

  return groupOf
}

/** The first node of each group. To a failover node, all nodes of a group are equivalent. */
function representativesOf(groupOf: Int32Array, groupCount: number): Int32Array {
  const firstNodes = new Int32Array(groupCount)

  // Go backward, so that each group's first node is written last.
  for (let node = groupOf.length - 1; node >= 0; node--) firstNodes[groupOf[node]!] = node
  return firstNodes
}

/**
 * Creates the checks for a VM's second node, which holds its other replica or its failover
 * capacity. `canBeSecond` tells whether a node is eligible for that role at all. `canPair` tells
 * whether failure domains and replica spread rules allow two nodes together.
 */
function createPairChecks(
  { columns, nodeCount, lossDomains }: Fleet,
  { amounts, nodes: allowedNodes, failoverMode }: VmRequest,
  volume: VolumeRequest | undefined,
): { canBeSecond(node: number): boolean; canPair(node: number, other: number): boolean } {
  const rules = strictRules(volume)

  // Without failover, the second node only stores a replica, so every node is eligible.
  const eligible = new Uint8Array(nodeCount)
  for (let node = 0; node < nodeCount; node++) {
    const isAllowed = allowedNodes?.[node] !== 0
    if (failoverMode === 'None' || (isAllowed && !isOvercommitted(columns, amounts, node))) {
      eligible[node] = 1
    }
  }

  return {
    canBeSecond: (node) => eligible[node] === 1,
    canPair(node, other) {
      if (node === other) return false
      if (failoverMode !== 'None' && lossDomains[node] === lossDomains[other]) return false
      return rules.every(({ domains, maximumPerDomain, mode }) => {
        const domain = domains[node]!
        const otherDomain = domains[other]!

        // A node that lacks the rule's label cannot satisfy the rule.
        if (domain < 0 || otherDomain < 0) return false
        if (mode === 'Same') return domain === otherDomain

        const mayShareDomain = maximumPerDomain > 1
        return mayShareDomain || (maximumPerDomain === 1 && domain !== otherDomain)
      })
    },
  }
}

/**
 * Whether usage plus failover reserve exceeds the node's capacity in any requested resource. Only
 * resources with a failover reserve count.
 */
function isOvercommitted(
  columns: Fleet['columns'],
  amounts: readonly Amount[],
  node: number,
): boolean {
  return amounts.some(({ column }) => {
    const { capacity, reserve, used } = columns[column]!
    return reserve && used[node]! + reserve.byNode[node]! > capacity[node]!
  })
}

/** The number of replicas that a node's pools can hold. */
function replicaSlotsOnNode(fleet: Fleet, volume: VolumeRequest, node: number): number {
  let count = 0
  for (const pool of fleet.poolsOf(node)) count += replicaSlotsInPool(fleet, volume, pool)
  return Math.min(UNLIMITED, count)
}

/** How many replicas of the volume's size fit in a pool; 0 if the volume may not use the pool. */
function replicaSlotsInPool(
  fleet: Fleet,
  { pools: allowedPools, sizeBytes }: VolumeRequest,
  pool: number,
): number {
  if (allowedPools?.[pool] === 0) return 0

  const free = fleet.poolCapacity[pool]! - fleet.poolProvisioned[pool]!
  if (free < 0) return 0
  return sizeBytes > 0 ? Math.min(UNLIMITED, Math.floor(free / sizeBytes)) : UNLIMITED
}

/** The number of VMs that a node can run, limited by its free resources and replica slots. */
function maxRunningVms(
  { columns }: Fleet,
  amounts: readonly Amount[],
  node: number,
  replicaSlots: number,
): number {
  let maxVms = replicaSlots
  for (const { amount, column } of amounts) {
    const { capacity, reserve, used } = columns[column]!
    const free = capacity[node]! - used[node]! - (reserve?.byNode[node] ?? 0)
    maxVms = Math.min(maxVms, Math.floor(free / amount))
  }

  return Math.max(0, maxVms)
}

/**
 * How many copies of a VM `node` can run in total once the failure domain of `failedNode` is lost,
 * after taking over that domain's existing VMs. Only resources with a failover reserve count.
 */
function maxVmsAfterFailover(
  { columns, lossDomains }: Fleet,
  { amounts }: VmRequest,
  node: number,
  failedNode: number,
): number {
  let maxVms = UNLIMITED
  for (const { amount, column } of amounts) {
    const { capacity, reserve, used } = columns[column]!
    if (!reserve) continue

    const free = capacity[node]! - used[node]! - reserve.inbound(node, lossDomains[failedNode]!)
    maxVms = Math.min(maxVms, Math.floor(free / amount))
  }

  return Math.max(0, maxVms)
}

/**
 * Converts a plan, which only counts running VMs and failover slots per node, to one placement per
 * VM. Applied in order, each placement satisfies the rules.
 *
 * A slot makes a node the second node of one VM that runs in a given failure group. The second node
 * holds the other replica if the VM has a volume, and is the failover node unless the failover mode
 * is 'None'.
 */
export function pairPlanToChoices(
  fleet: Fleet,
  request: VmRequest,
  { groupCount, groupOf }: PairProblem,
  plan: PairPlan,
): PlacementChoice[] {
  // A pair request has one volume or none.
  const [volume] = request.volumes
  const unmatchedVmsByNode = plan.running.slice()
  const replicaSlotsByPool = Float64Array.from(fleet.poolCapacity, (_, pool) =>
    volume ? replicaSlotsInPool(fleet, volume, pool) : 0,
  )

  const nodesByGroup: number[][] = Array.from({ length: groupCount }, () => [])
  for (const [node, group] of groupOf.entries()) nodesByGroup[group]!.push(node)

  /** Picks the node's pool with space for the most replicas, and deducts one replica from it. */
  function takeEmptiestPool(node: number): number {
    const pools = fleet.poolsOf(node)
    const pool = pools.reduce((best, other) =>
      replicaSlotsByPool[other]! > replicaSlotsByPool[best]! ? other : best,
    )

    replicaSlotsByPool[pool]!--
    return pool
  }

  // Match each slot with a VM of the group that the slot is reserved for. There always is one,
  // because a group never has more slots than running VMs.
  const { backups: slotsByNodeAndGroup } = plan
  const choices: PlacementChoice[] = []
  for (const [cell, slotCount] of slotsByNodeAndGroup.entries()) {
    const secondNode = Math.floor(cell / groupCount)
    const vmGroup = cell % groupCount
    const groupNodes = nodesByGroup[vmGroup]!
    for (let slot = 0; slot < slotCount; slot++) {
      const node = groupNodes.find((member) => unmatchedVmsByNode[member]! > 0)!
      unmatchedVmsByNode[node]!--
      choices.push({
        node,
        failoverNode: request.failoverMode === 'None' ? -1 : secondNode,
        pools: volume ? [[takeEmptiestPool(node), takeEmptiestPool(secondNode)]] : [],
        cost: 0,
      })
    }
  }

  return choices
}

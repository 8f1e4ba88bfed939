/**
 * Converts a VM request to the problem of pairing primary and failover nodes (see `pairs.ts`), and
 * a solution back to placements.
 */
import type { Amount, Fleet, PlacementChoice, VmRequest, VolumeRequest } from '../fleet/index.ts'
import type { PairPlan, PairProblem } from './pairs.ts'

/** More than any node can hold. */
const UNLIMITED = 2 ** 30
/** Maximum of nodes times groups that is treated as one problem. */
const MOST_CELLS = 4e6

/**
 * The problem of copies of a request; undefined if they are not pairs. Pairs are VMs with one
 * volume of two replicas that run on the one and reserve capacity on the other or nowhere, and VMs
 * without volumes that reserve capacity somewhere. What is only preferred is not looked at.
 * `within` has 1 for the nodes that VMs may run on, while capacity may be kept on others too.
 * `mostCells` is the largest product of nodes and groups.
 */
export function toPairProblem(
  fleet: Fleet,
  request: VmRequest,
  within?: Uint8Array,
  mostCells = MOST_CELLS,
): PairProblem | undefined {
  if (!isPairRequest(request) || request.amounts.some(({ amount }) => amount <= 0)) return undefined

  const [volume] = request.volumes
  const groupOf = groupsOf(fleet, request, volume)
  if (!groupOf) return undefined

  const { nodeCount } = fleet
  const groupCount = groupOf.reduce((most, group) => Math.max(most, group), -1) + 1
  if (nodeCount * groupCount > mostCells) return undefined

  const may = createMay(fleet, request, volume)
  const primaries = new Int32Array(nodeCount)
  const replicas = new Int32Array(nodeCount)
  const room = new Int32Array(nodeCount * groupCount)
  const members = membersOf(groupOf, groupCount)
  for (let node = 0; node < nodeCount; node++) {
    const space = volume ? spaceOn(fleet, volume, node) : UNLIMITED
    if (request.nodes?.[node] !== 0 && within?.[node] !== 0) {
      primaries[node] = mostOn(fleet, request.amounts, node, space)
    }

    if (!may.keep(node)) {
      replicas[node] = primaries[node]!
      continue
    }

    replicas[node] = space

    for (let group = 0; group < groupCount; group++) {
      const member = members[group]!
      if (!may.pair(member, node)) continue

      const most =
        request.failoverMode === 'None' ? UNLIMITED : roomFor(fleet, request, node, member)

      room[node * groupCount + group] = most
    }
  }

  return { nodeCount, groupCount, groupOf, primaries, replicas, room }
}

/** Whether copies of a request are pairs, wherever they stand. */
export function isPairRequest({
  amounts,
  attached,
  locality,
  numa,
  failoverMode,
  volumes,
}: VmRequest): boolean {
  if (attached.length > 0 || numa) return false
  if (volumes.length === 0) return failoverMode === 'Any' && amounts.length > 0
  return (
    volumes.length === 1 &&
    volumes[0]!.replicas === 2 &&
    locality === 'Required' &&
    failoverMode !== 'Any'
  )
}

/** Rules that forbid pairs of nodes. */
function strictRules(volume: VolumeRequest | undefined): VolumeRequest['spread'] {
  return (volume?.spread ?? []).filter(({ mode }) => mode !== 'PreferDifferent')
}

/**
 * Each node's group; undefined if nodes that fail together differ under other rules, because
 * failover capacity could then not be counted per group.
 */
function groupsOf(
  fleet: Fleet,
  request: VmRequest,
  volume: VolumeRequest | undefined,
): Int32Array | undefined {
  if (request.failoverMode === 'None') return fleet.domainsOf('')

  const groupOf = fleet.lossDomains
  for (const { domains, mode, maximumPerDomain } of strictRules(volume)) {
    const known = new Map<number, number>()
    for (const [node, group] of groupOf.entries()) {
      const domain = domains[node]!
      if ((known.get(group) ?? domain) !== domain) {
        const harmless = mode === 'Different' && maximumPerDomain > 1
        if (!harmless || domain < 0 || known.get(group)! < 0) return undefined
      }

      known.set(group, domain)
    }
  }

  return groupOf
}

/** One node of each group: its members are equivalent to their failover nodes. */
function membersOf(groupOf: Int32Array, groupCount: number): Int32Array {
  const members = new Int32Array(groupCount)
  for (let node = groupOf.length - 1; node >= 0; node--) members[groupOf[node]!] = node
  return members
}

/** Evaluates the rules for single nodes and pairs of nodes. */
function createMay(
  { columns, nodeCount, lossDomains }: Fleet,
  { amounts, nodes, failoverMode }: VmRequest,
  volume: VolumeRequest | undefined,
): { keep(node: number): boolean; pair(node: number, other: number): boolean } {
  const rules = strictRules(volume)
  const kept = new Uint8Array(nodeCount)
  for (let node = 0; node < nodeCount; node++) {
    if (failoverMode !== 'None' && nodes?.[node] === 0) continue

    const overfull = amounts.some(({ column }) => {
      const { capacity, reserve, used } = columns[column]!
      return reserve && used[node]! + reserve.byNode[node]! > capacity[node]!
    })
    if (failoverMode === 'None' || !overfull) kept[node] = 1
  }

  return {
    keep: (node) => kept[node] === 1,
    pair(node, other) {
      if (node === other) return false
      if (failoverMode !== 'None' && lossDomains[node] === lossDomains[other]) return false
      return rules.every(({ domains, maximumPerDomain, mode }) => {
        const [one, two] = [domains[node]!, domains[other]!]
        if (one < 0 || two < 0) return false
        if (mode === 'Same') return one === two
        return maximumPerDomain > 1 || (maximumPerDomain === 1 && one !== two)
      })
    },
  }
}

/** The number of replicas that a node's pools can hold. */
function spaceOn(fleet: Fleet, volume: VolumeRequest, node: number): number {
  let count = 0
  for (const pool of fleet.poolsOf(node)) count += spaceIn(fleet, volume, pool)
  return Math.min(UNLIMITED, count)
}

function spaceIn(fleet: Fleet, { pools, sizeBytes }: VolumeRequest, pool: number): number {
  if (pools?.[pool] === 0) return 0

  const free = fleet.poolCapacity[pool]! - fleet.poolPromised[pool]!
  if (free < 0) return 0
  return sizeBytes > 0 ? Math.min(UNLIMITED, Math.floor(free / sizeBytes)) : UNLIMITED
}

/** The number of VMs that a node can run, according to its columns. */
function mostOn(
  { columns }: Fleet,
  amounts: readonly Amount[],
  node: number,
  space: number,
): number {
  let most = space
  for (const { amount, column } of amounts) {
    const { capacity, reserve, used } = columns[column]!
    const free = capacity[node]! - used[node]! - (reserve?.byNode[node] ?? 0)
    most = Math.min(most, Math.floor(free / amount))
  }

  return Math.max(0, most)
}

/** The number of VMs that fit on a node: its own plus those from the domain of `member`. */
function roomFor(
  { columns, lossDomains }: Fleet,
  { amounts }: VmRequest,
  node: number,
  member: number,
): number {
  let most = UNLIMITED
  for (const { amount, column } of amounts) {
    const { capacity, reserve, used } = columns[column]!
    if (!reserve) continue

    const free = capacity[node]! - used[node]! - reserve.inbound(node, lossDomains[member]!)
    most = Math.min(most, Math.floor(free / amount))
  }

  return Math.max(0, most)
}

/** A plan as choices for the same fleet, in an order in which each keeps the rules. */
export function pairPlanToChoices(
  fleet: Fleet,
  request: VmRequest,
  { groupCount, groupOf }: PairProblem,
  plan: PairPlan,
): PlacementChoice[] {
  const [volume] = request.volumes
  const running = plan.running.slice()
  const space = Float64Array.from(fleet.poolCapacity, (_, pool) =>
    volume ? spaceIn(fleet, volume, pool) : 0,
  )

  const members: number[][] = Array.from({ length: groupCount }, () => [])
  for (const [node, group] of groupOf.entries()) members[group]!.push(node)

  function takePool(node: number): number {
    const pools = fleet.poolsOf(node)
    const pool = pools.reduce((one, other) => (space[other]! > space[one]! ? other : one))
    space[pool]!--
    return pool
  }

  const choices: PlacementChoice[] = []
  for (const [cell, count] of plan.backups.entries()) {
    const failoverNode = Math.floor(cell / groupCount)
    for (let copy = 0; copy < count; copy++) {
      const node = members[cell % groupCount]!.find((member) => running[member]! > 0)!
      running[node]!--
      choices.push({
        node,
        failoverNode: request.failoverMode === 'None' ? -1 : failoverNode,
        pools: volume ? [[takePool(node), takePool(failoverNode)]] : [],
        cost: 0,
      })
    }
  }

  return choices
}

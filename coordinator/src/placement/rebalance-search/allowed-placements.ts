/**
 * Computes where the placement rules let a rebalance move each VM or volume, regardless of free
 * capacity.
 */
import type { DomainRule, Fleet } from '../fleet/index.ts'
import type { MoveRules, MoveUnit, UnitPlacement } from './units.ts'

/** Where the VM of a unit runs and has its standby. */
export interface VmNodePair {
  readonly node: number
  readonly failoverNode: number
}

/**
 * The allowed placements of units. Masks that depend on other workloads come from the initial
 * fleet.
 */
export interface AllowedPlacements {
  /** Whether anything of a unit may move at all. */
  movable(unit: MoveUnit): boolean
  /** Nodes with a replica. */
  sources(place: UnitPlacement): readonly number[]
  /** Whether a node has a replica. */
  stands(place: UnitPlacement, node: number): boolean
  /**
   * The replicas after moving those on `from` to `to`: for all of a VM's volumes if they belong
   * together, otherwise only for the given volume. Undefined if a rule forbids it.
   */
  switched(
    unit: MoveUnit,
    pools: UnitPlacement['pools'],
    move: ReplicaRelocation,
  ): UnitPlacement['pools'] | undefined
  /** Whether the replicas of a volume may go from some pools to others in one step. */
  allows(
    unit: MoveUnit,
    volume: number,
    before: readonly number[],
    after: readonly number[],
  ): boolean
  /**
   * The possible pairs of node and failover node for a VM now at `place`, with its replicas in
   * `pools`.
   */
  seats(unit: MoveUnit, place: UnitPlacement, pools: UnitPlacement['pools']): readonly VmNodePair[]
}

/** Replicas that leave a node for another. */
export interface ReplicaRelocation {
  readonly from: number
  readonly to: number
  /** Only this volume; -1 moves all that have a replica on `from`. */
  readonly volume: number
}

/** The inputs for computing allowed placements. */
export interface AllowedPlacementOptions {
  /** The fleet as it is at any time. */
  readonly fleet: Fleet
  readonly rules: MoveRules
  readonly units: readonly MoveUnit[]
  /** Where each unit is at any time. */
  readonly places: readonly UnitPlacement[]
  /** 1 for participating nodes; undefined for all. */
  readonly nodes: Uint8Array | undefined
  /** Promised part of the capacity of a pool. */
  readonly fullness: (pool: number) => number
}

const NO_SEAT: readonly VmNodePair[] = [{ node: -1, failoverNode: -1 }]

/** Computes them for the units of a fleet. */
export function createAllowedPlacements(options: AllowedPlacementOptions): AllowedPlacements {
  const { fleet, fullness, nodes, places, rules, units } = options
  const { nodeCount, lossDomains, poolNode } = fleet
  const everyNode = Array.from({ length: nodeCount }, (_, node) => node)
  const vmMasks = new Map<string, Uint8Array | undefined>()
  const poolMasks = new Map<string, Uint8Array | undefined>()

  function vmMask({ dynamic, vm }: MoveUnit): Uint8Array | undefined {
    const { name } = vm!
    if (dynamic || !vmMasks.has(name)) vmMasks.set(name, rules.vmNodes(name, fleet))
    return vmMasks.get(name)
  }

  function poolMask(unit: MoveUnit, volume: number): Uint8Array | undefined {
    const { dynamic, name } = unit.volumes[volume]!
    if (dynamic || !poolMasks.has(name)) poolMasks.set(name, rules.volumePools(name, fleet))
    return poolMasks.get(name)
  }

  const takesPart = (node: number) => !nodes || nodes[node] === 1

  function poolsFor(unit: MoveUnit, volume: number, node: number): readonly number[] {
    const mask = poolMask(unit, volume)
    return fleet.poolsOf(node).filter((pool) => !mask || mask[pool] === 1)
  }

  /** Nodes with a replica of each of the VM's volumes. */
  function completeNodes(unit: MoveUnit, pools: UnitPlacement['pools']): readonly number[] {
    const all = [...pools, ...unit.shared.map((row) => places[row]!.pools[0]!)]
    const [first, ...others] = all
    if (!first) return everyNode
    return first
      .map((pool) => poolNode[pool]!)
      .filter((node) => others.every((rows) => rows.some((pool) => poolNode[pool] === node)))
  }

  function seats(
    unit: MoveUnit,
    place: UnitPlacement,
    pools: UnitPlacement['pools'],
  ): readonly VmNodePair[] {
    if (!unit.vm) return usersStay(unit, pools) ? NO_SEAT : []

    const complete = completeNodes(unit, pools)
    const mask = vmMask(unit)
    const allowed = (node: number) => takesPart(node) && (!mask || mask[node] === 1)
    const still = pools === place.pools
    const found: VmNodePair[] = []
    for (const node of nodesFor(unit, place, complete, still)) {
      if (node !== place.node && !allowed(node)) continue

      for (const failoverNode of standbysFor(
        unit,
        place,
        complete,
        still && node === place.node,
        node,
      )) {
        const apart = failoverNode < 0 || lossDomains[failoverNode] !== lossDomains[node]
        if (
          apart &&
          (failoverNode < 0 || failoverNode === place.failoverNode || allowed(failoverNode))
        ) {
          found.push({ node, failoverNode })
        }
      }
    }

    return found
  }

  function nodesFor(
    { locality, vm }: MoveUnit,
    { node }: UnitPlacement,
    complete: readonly number[],
    still: boolean,
  ): readonly number[] {
    if (vm!.pinned || !takesPart(node)) {
      return locality !== 'Required' || complete.includes(node) || still ? [node] : []
    }

    if (locality === 'Required') return complete
    if (locality === 'Ignored') return still ? everyNode : [node]
    return complete.includes(node) ? complete : [...complete, node]
  }

  function standbysFor(
    { failoverMode }: MoveUnit,
    place: UnitPlacement,
    complete: readonly number[],
    still: boolean,
    node: number,
  ): readonly number[] {
    if (failoverMode === 'None') return [-1]
    if (place.failoverNode < 0) return [-1, ...(failoverMode === 'Replica' ? complete : everyNode)]
    if (failoverMode === 'Replica') return complete
    if (still) return everyNode
    return lossDomains[place.failoverNode] === lossDomains[node]
      ? [place.node]
      : [place.failoverNode]
  }

  /** VMs that share a volume need it on their nodes. */
  function usersStay({ users }: MoveUnit, pools: UnitPlacement['pools']): boolean {
    const has = (node: number) => pools[0]!.some((pool) => poolNode[pool] === node)
    return users.every((row) => {
      const { locality, failoverMode } = units[row]!
      const { node, failoverNode } = places[row]!
      if (locality === 'Required' && !has(node)) return false
      return failoverMode !== 'Replica' || failoverNode < 0 || has(failoverNode)
    })
  }

  function sources({ pools }: UnitPlacement): readonly number[] {
    const found: number[] = []
    for (const rows of pools) {
      for (const pool of rows) {
        const node = poolNode[pool]!
        if (!found.includes(node)) found.push(node)
      }
    }

    return found
  }

  function switched(
    unit: MoveUnit,
    pools: UnitPlacement['pools'],
    { from, to, volume }: ReplicaRelocation,
  ) {
    if (from === to || !takesPart(from) || !takesPart(to)) return undefined

    const after = [...pools]
    for (let v = 0; v < pools.length; v++) {
      if (volume >= 0 && v !== volume) continue

      const rows = pools[v]!
      const index = rows.findIndex((pool) => poolNode[pool] === from)
      if (index < 0) continue

      const pool = emptiest(poolsFor(unit, v, to))
      if (pool < 0) return undefined

      after[v] = rows.with(index, pool)
      if (!allows(unit, v, rows, after[v]!)) return undefined
    }

    return after
  }

  function emptiest(pools: readonly number[]): number {
    let best = -1
    for (const pool of pools) {
      if (best < 0 || fullness(pool) < fullness(best)) best = pool
    }

    return best
  }

  function allows(
    unit: MoveUnit,
    volume: number,
    before: readonly number[],
    after: readonly number[],
  ): boolean {
    const { pinned, spread } = unit.volumes[volume]!
    if (pinned) return false

    const mask = poolMask(unit, volume)
    for (const [index, pool] of after.entries()) {
      if (mask && mask[pool] !== 1 && !before.includes(pool)) return false

      for (let other = 0; other < index; other++) {
        if (poolNode[after[other]!] === poolNode[pool]) return false
      }
    }

    return spread.every((rule) => broken(rule, after) <= broken(rule, before))
  }

  /** Replicas that are where the rule does not want them. */
  function broken({ domains, maximumPerDomain, mode }: DomainRule, pools: readonly number[]) {
    const replicas = new Map<number, number>()
    for (const pool of pools) {
      const domain = domains[poolNode[pool]!]!
      replicas.set(domain, (replicas.get(domain) ?? 0) + 1)
    }

    const unknown = replicas.get(-1) ?? 0
    replicas.delete(-1)

    const sums = [...replicas.values()]
    if (mode === 'Same') return unknown + Math.max(0, sums.length - 1)
    return sums.reduce((many, sum) => many + Math.max(0, sum - maximumPerDomain), unknown)
  }

  return {
    movable: ({ vm, volumes }) =>
      volumes.some(({ pinned }) => !pinned) || (vm !== undefined && !vm.pinned),
    allows,
    sources,
    stands: ({ pools }, node) => pools.some((rows) => rows.some((pool) => poolNode[pool] === node)),
    switched,
    seats,
  }
}

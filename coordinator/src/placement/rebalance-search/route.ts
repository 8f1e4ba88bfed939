/**
 * Finds the steps that take a VM or volume from one placement to another without breaking a rule:
 * migrating the VM, changing its failover node or moving replicas.
 */

import type { AllowedPlacements } from './allowed-placements.ts'
import type { RebalanceState } from './search-state.ts'
import { alignReplicaOrder, isSamePlacement, type MoveUnit, type UnitPlacement } from './units.ts'

/** Replicas that move from one node to another, with their targets. */
interface ReplicaGroup {
  readonly changes: readonly { readonly volume: number; readonly index: number; pool: number }[]
}

/** The replica moves between two placements, grouped by source and target node. */
export function groupReplicaChanges(
  poolNode: Int32Array,
  from: UnitPlacement,
  to: UnitPlacement,
): readonly ReplicaGroup[] {
  const groups = new Map<string, { volume: number; index: number; pool: number }[]>()
  const target = alignReplicaOrder(from, to)
  for (const [volume, replicaPools] of from.pools.entries()) {
    for (const [index, sourcePool] of replicaPools.entries()) {
      const targetPool = target.pools[volume]![index]!
      if (targetPool === sourcePool) continue

      const key = `${poolNode[sourcePool]}>${poolNode[targetPool]}`
      const changes = groups.get(key) ?? []
      changes.push({ volume, index, pool: targetPool })
      groups.set(key, changes)
    }
  }

  return [...groups.values()].map((changes) => ({ changes }))
}

/** The pools of each volume's replicas after the given groups have moved. */
export function withReplicaChanges(
  pools: UnitPlacement['pools'],
  groups: readonly ReplicaGroup[],
): UnitPlacement['pools'] {
  if (groups.length === 0) return pools

  const after = [...pools]
  for (const { changes } of groups) {
    for (const { index: replicaIndex, pool: newPool, volume } of changes) {
      after[volume] = after[volume]!.with(replicaIndex, newPool)
    }
  }

  return after
}

interface Waypoint {
  readonly place: UnitPlacement
  /** A bit mask of the replica groups that have moved. */
  readonly movedGroups: number
  readonly previous: Waypoint | undefined
}

/**
 * Finds the shortest sequence of placements that takes a VM or volume from `from` (excluded) to
 * `to`, by breadth-first search. `groups` are the sets of replicas that move together. The caller
 * must have removed the unit's load with `searchState.lift`. Returns undefined if every route would
 * break a rule or exceed capacity.
 */
export function findShortestRoute(
  searchState: RebalanceState,
  allowedPlacements: AllowedPlacements,
  groups: readonly ReplicaGroup[],
  move: { readonly unit: MoveUnit; readonly from: UnitPlacement; readonly to: UnitPlacement },
): readonly UnitPlacement[] | undefined {
  const { from, to, unit } = move

  // On the way, the VM may run only on the nodes and failover nodes of `from` and `to`.
  const transitNodes = [from.node, from.failoverNode, to.node, to.failoverNode]
  const visited = new Set<string>()
  const queue: Waypoint[] = [{ place: from, movedGroups: 0, previous: undefined }]
  for (const waypoint of queue) {
    if (isSamePlacement(waypoint.place, to)) return pathTo(waypoint)

    for (const next of nextWaypoints(allowedPlacements, groups, unit, waypoint)) {
      // `movedGroups` determines the pools, so the key identifies the whole placement.
      const key = `${next.place.node} ${next.place.failoverNode} ${next.movedGroups}`
      if (visited.has(key)) continue

      visited.add(key)
      if (!transitNodes.includes(next.place.node)) continue

      // `probe` gives an infinite score for a placement that does not fit.
      const fits = searchState.probe(next.place) < Number.POSITIVE_INFINITY
      if (fits) queue.push(next)
    }
  }

  return undefined
}

/**
 * Yields the placements that the rules allow one step after `waypoint`. Each of `groups` is a set
 * of replicas that move together, and `movedGroups` has a bit for each group that has moved.
 */
function* nextWaypoints(
  allowedPlacements: AllowedPlacements,
  groups: readonly ReplicaGroup[],
  unit: MoveUnit,
  waypoint: Waypoint,
): Generator<Waypoint> {
  const { movedGroups, place } = waypoint

  // Either change the VM's node or failover node, and leave the replicas in place.
  for (const vmNodes of allowedPlacements.vmNodePairs(unit, place, place.pools)) {
    yield { place: { ...vmNodes, pools: place.pools }, movedGroups, previous: waypoint }
  }

  // Or move one more group of replicas, while the VM stays on its node.
  for (const [index, group] of groups.entries()) {
    const groupBit = 1 << index
    const hasMoved = (movedGroups & groupBit) !== 0
    if (hasMoved) continue

    const pools = withReplicaChanges(place.pools, [group])
    const isAllowed = group.changes.every(({ volume }) =>
      allowedPlacements.allows(unit, volume, place.pools[volume]!, pools[volume]!),
    )
    if (!isAllowed) continue

    for (const vmNodes of allowedPlacements.vmNodePairs(unit, place, pools)) {
      if (vmNodes.node !== place.node) continue

      yield {
        place: { ...vmNodes, pools },
        movedGroups: movedGroups | groupBit,
        previous: waypoint,
      }
    }
  }
}

/** The placements that lead to a waypoint, in order, excluding the starting placement. */
function pathTo(waypoint: Waypoint): readonly UnitPlacement[] {
  const placements: UnitPlacement[] = []
  for (
    let current: Waypoint | undefined = waypoint;
    current?.previous;
    current = current.previous
  ) {
    placements.unshift(current.place)
  }

  return placements
}

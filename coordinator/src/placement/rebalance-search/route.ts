/**
 * Finds the steps that take a VM or volume from one placement to another without breaking a rule:
 * migrating the VM, changing its failover node or moving replicas.
 */

import type { AllowedPlacements } from './allowed-placements.ts'
import type { RebalanceState } from './search-state.ts'
import { alignReplicaOrder, isSamePlacement, type MoveUnit, type UnitPlacement } from './units.ts'

/** Replicas that move from one node to another, with their targets. */
interface Group {
  readonly changes: readonly { readonly volume: number; readonly index: number; pool: number }[]
}

/** Differences between the replicas of two places, grouped by the nodes they leave and reach. */
export function groupReplicaChanges(
  poolNode: Int32Array,
  from: UnitPlacement,
  to: UnitPlacement,
): readonly Group[] {
  const groups = new Map<string, { volume: number; index: number; pool: number }[]>()
  const target = alignReplicaOrder(from, to)
  for (const [volume, rows] of from.pools.entries()) {
    for (const [index, before] of rows.entries()) {
      const pool = target.pools[volume]![index]!
      if (pool === before) continue

      const key = `${poolNode[before]}>${poolNode[pool]}`
      const changes = groups.get(key) ?? []
      changes.push({ volume, index, pool })
      groups.set(key, changes)
    }
  }

  return [...groups.values()].map((changes) => ({ changes }))
}

/** The replicas after some groups have gone. */
export function withReplicaChanges(
  pools: UnitPlacement['pools'],
  groups: readonly Group[],
): UnitPlacement['pools'] {
  if (groups.length === 0) return pools

  const after = [...pools]
  for (const { changes } of groups) {
    for (const { index, pool, volume } of changes) after[volume] = after[volume]!.with(index, pool)
  }

  return after
}

interface Stop {
  readonly place: UnitPlacement
  /** Bit mask of the groups that have gone. */
  readonly gone: number
  readonly before: Stop | undefined
}

/**
 * The shortest way, without its beginning, for the unit that is lifted off the board; undefined if
 * every way would break a rule.
 */
export function findShortestRoute(
  board: RebalanceState,
  reach: AllowedPlacements,
  groups: readonly Group[],
  leg: { readonly unit: MoveUnit; readonly from: UnitPlacement; readonly to: UnitPlacement },
): readonly UnitPlacement[] | undefined {
  const { from, to, unit } = leg
  /** The VM passes only through its initial and final nodes and failover nodes. */
  const nodes = [from.node, from.failoverNode, to.node, to.failoverNode]
  const seen = new Set<string>()
  const stops: Stop[] = [{ place: from, gone: 0, before: undefined }]
  for (const stop of stops) {
    if (isSamePlacement(stop.place, to)) return pathTo(stop)

    for (const next of onward(reach, groups, unit, stop)) {
      const key = `${next.place.node} ${next.place.failoverNode} ${next.gone}`
      if (seen.has(key)) continue

      seen.add(key)

      if (nodes.includes(next.place.node) && board.probe(next.place) < Number.POSITIVE_INFINITY) {
        stops.push(next)
      }
    }
  }

  return undefined
}

function* onward(
  reach: AllowedPlacements,
  groups: readonly Group[],
  unit: MoveUnit,
  stop: Stop,
): Generator<Stop> {
  const { gone, place } = stop
  for (const seat of reach.seats(unit, place, place.pools)) {
    yield { place: { ...seat, pools: place.pools }, gone, before: stop }
  }

  for (const [index, group] of groups.entries()) {
    if (gone & (1 << index)) continue

    const pools = withReplicaChanges(place.pools, [group])
    const allowed = group.changes.every(({ volume }) =>
      reach.allows(unit, volume, place.pools[volume]!, pools[volume]!),
    )
    if (!allowed) continue

    for (const seat of reach.seats(unit, place, pools)) {
      if (seat.node !== place.node) continue

      yield { place: { ...seat, pools }, gone: gone | (1 << index), before: stop }
    }
  }
}

function pathTo(stop: Stop): readonly UnitPlacement[] {
  const places: UnitPlacement[] = []
  for (let at: Stop | undefined = stop; at?.before; at = at.before) places.unshift(at.place)
  return places
}

/**
 * Orders the steps from the current placement to the one that the rebalance search found. Each VM
 * or volume goes directly to its target, highest gain per byte first, and no step breaks a rule.
 */
import type { Fleet } from '../fleet/index.ts'
import { rankByGainPerByte } from './descend.ts'
import { createLazyQueue, type MoveCandidate } from './lazy-queue.ts'
import { type RebalanceStep, stepToMoves } from './moves.ts'
import { findShortestRoute, groupReplicaChanges, withReplicaChanges } from './route.ts'
import { bytesToCopy, type RebalanceSearch } from './targets.ts'
import {
  alignReplicaOrder,
  copiedBytes,
  isSamePlacement,
  type MoveUnit,
  type UnitPlacement,
} from './units.ts'

/**
 * Moves units toward their targets in at most `maximumMoves` moves, and returns the steps. A unit
 * whose target is unreachable stays where it is.
 */
export function takeSteps(
  search: RebalanceSearch,
  targets: readonly UnitPlacement[],
  fleet: Fleet,
  maximumMoves: number,
): RebalanceStep[] {
  const { searchState, budgetBytes } = search
  const { poolNode } = fleet
  const pending = pendingTargets(search, targets)
  const unitsByNode = createUnitIndex()
  for (const [unit, target] of pending) {
    unitsByNode.add(unit, nodesOf(poolNode, searchState.places[unit.row]!))
    unitsByNode.add(unit, nodesOf(poolNode, target))
  }

  const queue = createLazyQueue((unit) => bestWaypoint(search, poolNode, unit, pending.get(unit)!))
  for (const unit of pending.keys()) queue.refresh(unit)

  const steps: RebalanceStep[] = []
  const blocked = new Set<MoveUnit>()
  let bytes = 0
  let moves = 0
  for (let candidate = queue.take(); candidate; candidate = queue.take()) {
    const { place, unit } = candidate
    const current = searchState.places[unit.row]!
    if (bytes + copiedBytes(unit, current, place) > budgetBytes) continue

    const route = stepsTo(search, fleet, unit, place)
    if (!route) blocked.add(unit)

    const routeMoves = route?.reduce((sum, step) => sum + step.moves, 0) ?? 0
    if (!route || moves + routeMoves > maximumMoves) continue

    for (const step of route) steps.push(applyStep(search, step))
    bytes += copiedBytes(unit, current, place)
    moves += routeMoves
    if (isSamePlacement(place, pending.get(unit)!)) pending.delete(unit)

    queue.invalidate()
    unitsByNode.add(unit, nodesOf(poolNode, place))

    const touched = [...nodesOf(poolNode, current), ...nodesOf(poolNode, place)]
    for (const other of unitsByNode.of(touched, blocked)) {
      if (pending.has(other)) queue.refresh(other)
    }

    blocked.clear()
  }

  return steps
}

/** Indexes units by their source, target and intermediate nodes. */
function createUnitIndex() {
  const byNode = new Map<number, Set<MoveUnit>>()
  return {
    add(unit: MoveUnit, nodes: readonly number[]): void {
      for (const node of nodes) byNode.set(node, (byNode.get(node) ?? new Set()).add(unit))
    },
    /** The units of these nodes plus the others given, deduplicated and in row order. */
    of(nodes: readonly number[], others: Iterable<MoveUnit>): readonly MoveUnit[] {
      const units = new Set(others)
      for (const node of new Set(nodes)) {
        for (const unit of byNode.get(node) ?? []) units.add(unit)
      }

      return [...units].sort((a, b) => a.row - b.row)
    },
  }
}

/** The target of each unit that is not at its target yet. */
function pendingTargets(
  { searchState, units }: RebalanceSearch,
  targets: readonly UnitPlacement[],
): Map<MoveUnit, UnitPlacement> {
  const pending = new Map<MoveUnit, UnitPlacement>()
  for (const unit of units) {
    const current = searchState.places[unit.row]!
    const target = alignReplicaOrder(current, targets[unit.row]!)
    if (!isSamePlacement(current, target)) pending.set(unit, target)
  }

  return pending
}

type UnscoredStep = Pick<RebalanceStep, 'unit' | 'from' | 'to' | 'copiedBytes' | 'moves'>

/** The steps that take a unit to a placement; undefined if every route would break a rule. */
function stepsTo(
  search: RebalanceSearch,
  fleet: Fleet,
  unit: MoveUnit,
  to: UnitPlacement,
): readonly UnscoredStep[] | undefined {
  const { searchState, allowedPlacements } = search
  const current = searchState.places[unit.row]!
  searchState.lift(unit)

  const groups = groupReplicaChanges(fleet.poolNode, current, to)
  const path = findShortestRoute(searchState, allowedPlacements, groups, {
    unit,
    from: current,
    to,
  })

  searchState.put(current)

  return path?.map((place, index) => {
    const from = index === 0 ? current : path[index - 1]!
    const moves = stepToMoves(fleet, unit, from, place).length
    return { unit, from, to: place, copiedBytes: copiedBytes(unit, from, place), moves }
  })
}

function applyStep({ searchState, put }: RebalanceSearch, step: UnscoredStep): RebalanceStep {
  searchState.lift(step.unit)
  put(step.unit, step.to)

  const parts = searchState.parts()
  return { ...step, parts, score: parts.reduce((sum, part) => sum + part, 0) }
}

/** Routes with more replica groups are not searched whole, because the orderings multiply. */
const MAX_GROUPS_PER_ROUTE = 4

/** A unit's best next placement: its target, or a waypoint with one group of replicas moved. */
function bestWaypoint(
  search: RebalanceSearch,
  poolNode: Int32Array,
  unit: MoveUnit,
  target: UnitPlacement,
): MoveCandidate | undefined {
  const { searchState, allowedPlacements } = search
  const current = searchState.places[unit.row]!
  const currentScore = searchState.score()
  const spentBytes = bytesToCopy(search, unit, current)
  const groups = groupReplicaChanges(poolNode, current, target)
  let best: MoveCandidate | undefined

  const consider = (place: UnitPlacement) => {
    const gain = currentScore - searchState.probe(place)
    if (gain === Number.NEGATIVE_INFINITY) return

    const bytes = bytesToCopy(search, unit, place) - spentBytes
    const rank = rankByGainPerByte(gain, bytes)
    if (!best || rank > best.rank) best = { unit, place, rank }
  }

  searchState.lift(unit)
  if (groups.length <= MAX_GROUPS_PER_ROUTE) consider(target)

  if (groups.length > 1) {
    for (const group of groups) {
      const pools = withReplicaChanges(current.pools, [group])
      for (const vmNodes of allowedPlacements.vmNodePairs(unit, current, pools)) {
        consider({ ...vmNodes, pools })
      }
    }
  }

  searchState.put(current)
  return best
}

function nodesOf(poolNode: Int32Array, { node, pools, failoverNode }: UnitPlacement): number[] {
  const replicaNodes = pools.flatMap((rows) => rows.map((pool) => poolNode[pool]!))
  return [node, failoverNode, ...replicaNodes].filter((node) => node >= 0)
}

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
 * Moves the units (VMs and volumes) in the search state toward their target placements, highest
 * gain per copied byte first, and returns the steps in that order. Stays within `maximumMoves` and
 * the copy budget. A unit whose target is unreachable stays where it is.
 */
export function takeSteps(
  search: RebalanceSearch,
  targets: readonly UnitPlacement[],
  fleet: Fleet,
  maximumMoves: number,
): RebalanceStep[] {
  const { searchState, budgetBytes } = search
  const { poolNode } = fleet
  const targetByUnit = pendingTargets(search, targets)

  // Index the units by the nodes that they involve, to find those that a move affects.
  const unitsByNode = createUnitIndex()
  for (const [unit, target] of targetByUnit) {
    unitsByNode.add(unit, nodesOf(poolNode, searchState.places[unit.row]!))
    unitsByNode.add(unit, nodesOf(poolNode, target))
  }

  // The queue holds each unit's best next placement: its target, or a placement on the way there.
  const queue = createLazyQueue((unit) =>
    bestWaypoint(search, poolNode, unit, targetByUnit.get(unit)!),
  )

  for (const unit of targetByUnit.keys()) queue.refresh(unit)

  const steps: RebalanceStep[] = []
  const blocked = new Set<MoveUnit>()
  let spentBytes = 0
  let moveCount = 0
  for (let candidate = queue.take(); candidate; candidate = queue.take()) {
    const { place: nextPlacement, unit } = candidate
    const current = searchState.places[unit.row]!
    const routeBytes = copiedBytes(unit, current, nextPlacement)
    if (spentBytes + routeBytes > budgetBytes) continue

    // A unit without a valid route is retried after the next move, which may free capacity.
    const route = stepsTo(search, fleet, unit, nextPlacement)
    if (!route) {
      blocked.add(unit)
      continue
    }

    const routeMoves = route.reduce((sum, step) => sum + step.moves, 0)
    if (moveCount + routeMoves > maximumMoves) continue

    for (const step of route) steps.push(applyStep(search, step))
    spentBytes += routeBytes
    moveCount += routeMoves
    if (isSamePlacement(nextPlacement, targetByUnit.get(unit)!)) targetByUnit.delete(unit)

    // Loads have changed, so re-evaluate the units on the affected nodes, and the blocked units.
    queue.invalidate()
    unitsByNode.add(unit, nodesOf(poolNode, nextPlacement))

    const affectedNodes = [...nodesOf(poolNode, current), ...nodesOf(poolNode, nextPlacement)]
    for (const other of unitsByNode.of(affectedNodes, blocked)) {
      if (targetByUnit.has(other)) queue.refresh(other)
    }

    blocked.clear()
  }

  return steps
}

/** Creates an index from each node to the units (VMs and volumes) whose moves involve that node. */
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

/**
 * Maps each unit (VM or volume) that still has to move to its target placement. A target that only
 * lists the same replicas in another order needs no move.
 */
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

/**
 * Plans the steps that take a unit (VM or volume) from its current placement to `to`, without
 * applying them. Returns undefined if every route would break a rule or exceed capacity.
 */
function stepsTo(
  search: RebalanceSearch,
  fleet: Fleet,
  unit: MoveUnit,
  to: UnitPlacement,
): readonly UnscoredStep[] | undefined {
  const { searchState, allowedPlacements } = search
  const current = searchState.places[unit.row]!

  // The route search needs the unit's own load removed; `put` restores it afterward.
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

/** Moves the step's VM or volume in the search state, and returns the step with the new score. */
function applyStep({ searchState, put }: RebalanceSearch, step: UnscoredStep): RebalanceStep {
  searchState.lift(step.unit)
  put(step.unit, step.to)

  const parts = searchState.parts()
  return { ...step, parts, score: parts.reduce((sum, part) => sum + part, 0) }
}

/** Routes with more replica groups are not searched whole, because the orderings multiply. */
const MAX_GROUPS_PER_ROUTE = 4

/**
 * Chooses the next placement for a unit (VM or volume) on its way to `target`, by score gain per
 * copied byte. The candidates are the target itself, and the placements after moving just one group
 * of replicas (those with the same source and target node). Returns undefined if none fits.
 */
function bestWaypoint(
  search: RebalanceSearch,
  poolNode: Int32Array,
  unit: MoveUnit,
  target: UnitPlacement,
): MoveCandidate | undefined {
  const { searchState, allowedPlacements } = search
  const current = searchState.places[unit.row]!
  const currentScore = searchState.score()
  const currentBytes = bytesToCopy(search, unit, current)
  const groups = groupReplicaChanges(poolNode, current, target)
  let best: MoveCandidate | undefined

  const consider = (place: UnitPlacement) => {
    // `probe` gives an infinite score for a placement that does not fit.
    const gain = currentScore - searchState.probe(place)
    if (gain === Number.NEGATIVE_INFINITY) return

    const extraBytes = bytesToCopy(search, unit, place) - currentBytes
    const rank = rankByGainPerByte(gain, extraBytes)
    if (!best || rank > best.rank) best = { unit, place, rank }
  }

  // Remove the unit's own load while candidates are evaluated; `put` restores it afterward.
  searchState.lift(unit)

  // The route to the target is found by trying the groups in every order, so there must be few.
  if (groups.length <= MAX_GROUPS_PER_ROUTE) consider(target)

  // With several groups, the unit can also go part of the way by moving one of them.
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

/** The nodes that a placement uses: the VM's node and failover node, if any, and replica nodes. */
function nodesOf(poolNode: Int32Array, { node, pools, failoverNode }: UnitPlacement): number[] {
  const replicaNodes = pools.flatMap((replicaPools) => replicaPools.map((pool) => poolNode[pool]!))
  return [node, failoverNode, ...replicaNodes].filter((nodeOrNone) => nodeOrNone >= 0)
}

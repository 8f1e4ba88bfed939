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
 * Takes at most `maximumMoves` moves from the initial placement. Units whose target is unreachable
 * stay.
 */
export function takeSteps(
  game: RebalanceSearch,
  targets: readonly UnitPlacement[],
  fleet: Fleet,
  maximumMoves: number,
): RebalanceStep[] {
  const { board, budgetBytes } = game
  const { poolNode } = fleet
  const pending = pendingOf(game, targets)
  const neighbours = createNeighbours()
  for (const [unit, end] of pending) {
    neighbours.add(unit, nodesOf(poolNode, board.places[unit.row]!))
    neighbours.add(unit, nodesOf(poolNode, end))
  }

  const queue = createLazyQueue((unit) => bestStop(game, poolNode, unit, pending.get(unit)!))
  for (const unit of pending.keys()) queue.ask(unit)
  const steps: RebalanceStep[] = []
  const blocked = new Set<MoveUnit>()
  let bytes = 0
  let moves = 0
  for (let offer = queue.take(); offer; offer = queue.take()) {
    const { place, unit } = offer
    const here = board.places[unit.row]!
    if (bytes + copiedBytes(unit, here, place) > budgetBytes) continue

    const taken = stepsTo(game, fleet, unit, place)
    if (!taken) blocked.add(unit)

    const more = taken?.reduce((sum, step) => sum + step.moves, 0) ?? 0
    if (!taken || moves + more > maximumMoves) continue

    for (const step of taken) steps.push(walk(game, step))
    bytes += copiedBytes(unit, here, place)
    moves += more
    if (isSamePlacement(place, pending.get(unit)!)) pending.delete(unit)

    queue.moved()
    neighbours.add(unit, nodesOf(poolNode, place))

    const touched = [...nodesOf(poolNode, here), ...nodesOf(poolNode, place)]
    for (const other of neighbours.of(touched, blocked)) {
      if (pending.has(other)) queue.ask(other)
    }

    blocked.clear()
  }

  return steps
}

/** Indexes units by their source, target and intermediate nodes. */
function createNeighbours() {
  const byNode = new Map<number, Set<MoveUnit>>()
  return {
    add(unit: MoveUnit, nodes: readonly number[]): void {
      for (const node of nodes) byNode.set(node, (byNode.get(node) ?? new Set()).add(unit))
    },
    /** The units of these nodes plus the others given, deduplicated and in row order. */
    of(nodes: readonly number[], others: Iterable<MoveUnit>): readonly MoveUnit[] {
      const found = new Set(others)
      for (const node of new Set(nodes)) {
        for (const unit of byNode.get(node) ?? []) found.add(unit)
      }

      return [...found].sort((one, other) => one.row - other.row)
    },
  }
}

/** Units that are not where they should be. */
function pendingOf(
  { board, units }: RebalanceSearch,
  targets: readonly UnitPlacement[],
): Map<MoveUnit, UnitPlacement> {
  const pending = new Map<MoveUnit, UnitPlacement>()
  for (const unit of units) {
    const here = board.places[unit.row]!
    const target = alignReplicaOrder(here, targets[unit.row]!)
    if (!isSamePlacement(here, target)) pending.set(unit, target)
  }

  return pending
}

type Leg = Pick<RebalanceStep, 'unit' | 'from' | 'to' | 'copiedBytes' | 'moves'>

/** The steps of a unit to a place; undefined if every way would break a rule. */
function stepsTo(
  game: RebalanceSearch,
  fleet: Fleet,
  unit: MoveUnit,
  to: UnitPlacement,
): readonly Leg[] | undefined {
  const { board, reach } = game
  const here = board.places[unit.row]!
  board.lift(unit)

  const groups = groupReplicaChanges(fleet.poolNode, here, to)
  const path = findShortestRoute(board, reach, groups, { unit, from: here, to })
  board.put(here)
  return path?.map((place, index) => {
    const from = index === 0 ? here : path[index - 1]!
    const moves = stepToMoves(fleet, unit, from, place).length
    return { unit, from, to: place, copiedBytes: copiedBytes(unit, from, place), moves }
  })
}

function walk({ board, put }: RebalanceSearch, leg: Leg): RebalanceStep {
  board.lift(leg.unit)
  put(leg.unit, leg.to)
  const parts = board.parts()
  return { ...leg, parts, score: parts.reduce((sum, part) => sum + part, 0) }
}

/** Ways of more groups are not searched as a whole: they grow with every order of them. */
const MOST_GROUPS = 4

/** The best of the places on the way of a unit: its end, or some of its replicas gone. */
function bestStop(
  game: RebalanceSearch,
  poolNode: Int32Array,
  unit: MoveUnit,
  end: UnitPlacement,
): MoveCandidate | undefined {
  const { board, reach } = game
  const here = board.places[unit.row]!
  const before = board.score()
  const spent = bytesToCopy(game, unit, here)
  const groups = groupReplicaChanges(poolNode, here, end)
  let best: MoveCandidate | undefined

  const look = (place: UnitPlacement) => {
    const gain = before - board.probe(place)
    if (gain === Number.NEGATIVE_INFINITY) return

    const bytes = bytesToCopy(game, unit, place) - spent
    const rank = rankByGainPerByte(gain, bytes)
    if (!best || rank > best.rank) best = { unit, place, rank }
  }

  board.lift(unit)
  if (groups.length <= MOST_GROUPS) look(end)

  if (groups.length > 1) {
    for (const group of groups) {
      const pools = withReplicaChanges(here.pools, [group])
      for (const seat of reach.seats(unit, here, pools)) look({ ...seat, pools })
    }
  }

  board.put(here)
  return best
}

function nodesOf(poolNode: Int32Array, { node, pools, failoverNode }: UnitPlacement): number[] {
  const data = pools.flatMap((rows) => rows.map((pool) => poolNode[pool]!))
  return [node, failoverNode, ...data].filter((node) => node >= 0)
}

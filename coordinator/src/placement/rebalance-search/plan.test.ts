import { describe, expect, test } from 'vitest'
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import {
  brokenRules,
  ganetiObjective,
  type RandomFleetOptions,
  randomFleet,
  STRICT_RULES,
} from './fixture.ts'
import { applyMove, type Objective, planRebalance, type RebalancePlan } from './index.ts'

/** Ganeti's score of a random fleet, computed independently of the code under test. */
function ganetiScore(fleet: Fleet): number {
  const nodes = Array.from({ length: fleet.nodeCount }, (_, node) => node)
  const vms = fleet.vms.values()

  const sd = (values: readonly number[]) => {
    const mean = values.reduce((sum, value) => sum + value, 0) / values.length
    return Math.sqrt(values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / values.length)
  }

  const taken = ({ amounts }: PlacedVm, column: number) =>
    amounts.reduce((sum, each) => sum + (each.column === column ? each.amount : 0), 0)

  const on = (node: number) => vms.filter((vm) => vm.node === node)
  const behind = (node: number) => vms.filter((vm) => vm.failoverNode === node)
  const memory = nodes.map((node) => fleet.columns[0]!.capacity[node]!)
  const used = (column: number) =>
    nodes.map((node) => on(node).reduce((sum, vm) => sum + taken(vm, column), 0))

  const kept = nodes.map((node) =>
    Math.max(
      0,
      ...fleet.lossDomains.map((domain) =>
        behind(node)
          .filter((vm) => fleet.lossDomains[vm.node] === domain)
          .reduce((sum, vm) => sum + taken(vm, 0), 0),
      ),
    ),
  )

  const promised = nodes.map((node) =>
    fleet.volumes
      .values()
      .reduce((sum, { pools, sizeBytes }) => sum + (pools.includes(node) ? sizeBytes : 0), 0),
  )

  const places = nodes.map((node) => on(node).length + behind(node).length)
  const reserve = kept.map((amount, node) => amount / memory[node]!)
  return (
    sd(used(0).map((amount, node) => 1 - amount / memory[node]!)) +
    sd(promised.map((bytes) => 1 - bytes / 1000)) +
    sd(reserve) +
    sd(used(1).map((amount) => amount / 8000)) +
    3 * sd(nodes.map((node) => on(node).length)) +
    sd(places) +
    sd(places.map((count) => count / 32)) +
    0.25 * reserve.reduce((sum, part) => sum + part, 0)
  )
}

function ganetiOf(fleet: Fleet): Objective {
  const same = (value: number) => new Float64Array(fleet.nodeCount).fill(value)
  return ganetiObjective({
    memory: fleet.columns[0]!.capacity,
    systemMemory: same(0),
    storageBytes: same(1000),
    cpu: same(8000),
    places: same(32),
  })
}

const SHAPES: readonly RandomFleetOptions[] = [
  { seed: 1, nodes: 6, vms: 20 },
  { seed: 2, nodes: 10, vms: 60 },
  { seed: 3, nodes: 10, vms: 60, pinEvery: 3 },
  { seed: 4, nodes: 9, vms: 40, rack: 3 },
  { seed: 5, nodes: 10, vms: 40, replicas: 3 },
  { seed: 6, nodes: 8, vms: 30, volumes: 2 },
  { seed: 7, nodes: 8, vms: 50, rack: 4, volumes: 2, pinEvery: 5 },
  { seed: 8, nodes: 4, vms: 60 },
]

/** Calls back after every step, when all of its moves are done. */
function walk(fleet: Fleet, { moves }: RebalancePlan, look: (fleet: Fleet, at: number) => void) {
  const at = fleet.clone()
  for (const [index, move] of moves.entries()) {
    applyMove(at, move)
    if (moves[index + 1]?.step !== move.step) look(at, index)
  }

  return at
}

describe.each(SHAPES)('a rebalance plan for $nodes nodes, seed $seed', (shape) => {
  const fleet = randomFleet(shape)
  const objective = ganetiOf(fleet)
  const plan = planRebalance(fleet, STRICT_RULES, { objective, seed: 1, evaluations: 40_000 })

  test('leaves the input cluster model unchanged and free of rule violations', () => {
    expect(brokenRules(fleet)).toEqual([])
    expect(fleet.vms.values()).toEqual(randomFleet(shape).vms.values())
  })
  test('lowers the imbalance score of the cluster', () => {
    expect(plan.moves.length).toBeGreaterThan(0)
    expect(plan.after.score).toBeLessThan(plan.before.score)
  })
  test('satisfies every placement rule after every step', () => {
    walk(fleet, plan, (at, index) => {
      expect(brokenRules(at), `after move ${index + 1}`).toEqual([])
    })
  })
  test('leaves pool space for both the old and the new replica during a copy', () => {
    const at = fleet.clone()
    for (const step of new Set(plan.moves.map((move) => move.step))) {
      const moves = plan.moves.filter((move) => move.step === step)
      const added = moves.filter(({ kind }) => kind === 'Replica')
      for (const { copiedBytes, toPool } of added) {
        at.poolProvisioned[toPool!]! += copiedBytes
        expect(at.poolProvisioned[toPool!]!).toBeLessThanOrEqual(at.poolCapacity[toPool!]!)
      }

      for (const { copiedBytes, toPool } of added) at.poolProvisioned[toPool!]! -= copiedBytes
      for (const move of moves) applyMove(at, move)
    }
  })
  test('reports scores that match an independent computation', () => {
    expect(plan.before.score).toBeCloseTo(ganetiScore(fleet), 9)
    let before = plan.before.score
    const end = walk(fleet, plan, (at, index) => {
      const score = ganetiScore(at)
      const { after, gain } = plan.moves[index]!
      expect(after.reduce((sum, part) => sum + part, 0)).toBeCloseTo(score, 9)
      expect(gain).toBeCloseTo(before - score, 9)
      before = score
    })

    expect(plan.after.score).toBeCloseTo(ganetiScore(end), 9)

    // The plan ends at its best score.
    const scores = plan.moves.map(({ after }) => after.reduce((sum, part) => sum + part, 0))
    expect(Math.min(...scores)).toBeCloseTo(plan.after.score, 9)
  })
  test('reports the number of bytes that its moves copy', () => {
    const copied = plan.moves.reduce((sum, move) => sum + move.copiedBytes, 0)
    expect(plan.copiedBytes).toBe(copied)

    for (const { copiedBytes, kind, subject } of plan.moves) {
      expect(copiedBytes).toBe(kind === 'Replica' ? fleet.volumes.get(subject)!.sizeBytes : 0)
    }
  })
  test('does not move pinned workloads', () => {
    for (const { kind, subject } of plan.moves) {
      if (kind === 'Replica') expect(fleet.volumes.get(subject)!.pinned).toBe(false)
      if (kind === 'Migrate') expect(fleet.vms.get(subject)!.pinned).toBe(false)
    }
  })
  test('is deterministic for the same seed', () => {
    const again = planRebalance(fleet, STRICT_RULES, { objective, seed: 1, evaluations: 40_000 })
    expect(again).toEqual(plan)
  })
  test.each([0, 20, 100])('copies no more data than a budget of %i bytes allows', (budgetBytes) => {
    const options = { objective, seed: 1, evaluations: 10_000, budgetBytes }
    const cheap = planRebalance(fleet, STRICT_RULES, options)
    expect(cheap.copiedBytes).toBeLessThanOrEqual(budgetBytes)
    expect(cheap.after.score).toBeLessThanOrEqual(cheap.before.score)
  })
  test.each([0, 1, 7])('stays within a limit of %i moves', (maximumMoves) => {
    const options = { objective, seed: 1, evaluations: 10_000, maximumMoves }
    const short = planRebalance(fleet, STRICT_RULES, options)
    expect(short.moves.length).toBeLessThanOrEqual(maximumMoves)
    expect(short.after.score).toBeLessThanOrEqual(short.before.score)
  })
})

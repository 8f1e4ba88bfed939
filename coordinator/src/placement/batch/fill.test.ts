import { expect, test } from 'vitest'
import { applyChoice, createChooser } from '../choose/index.ts'
import type { Fleet, VmRequest } from '../fleet/index.ts'
import {
  brokenRules,
  bruteForceMaximum,
  copyRequest,
  createTestRandom,
  randomFleet,
  randomPair,
  randomRequest,
} from './fixture.ts'
import { countInBlocks, fillWithBound, toPairProblem } from './index.ts'

const SEEDS = Array.from({ length: 60 }, (_, seed) => seed)

function rulesOf(fleet: Fleet, request: VmRequest, limit?: number): string[] {
  const options = limit === undefined ? { seed: 1 } : { seed: 1, limit }
  const choices = fillWithBound(fleet, request, options).choices
  return brokenRules(
    fleet,
    choices.map((choice) => ({ request, choice })),
  )
}

/** The result of placing the copies one by one. */
function oneByOne(original: Fleet, request: VmRequest): number {
  const fleet = original.clone()
  const chooser = createChooser(fleet)
  for (let count = 0; ; count++) {
    const copy = copyRequest(request, count)
    const choice = chooser.choose(copy)
    if (!choice) return count

    applyChoice(fleet, copy, choice)
  }
}

for (const [kind, draw] of [
  ['pairs', randomPair],
  ['any request', randomRequest],
] as const) {
  test(`${kind}: filling a cluster with identical VMs violates no rule, and fits at least as many as one-by-one placement`, () => {
    for (const seed of SEEDS) {
      const chance = createTestRandom(seed)
      const fleet = randomFleet(chance, 8, 12)
      const request = draw(chance, fleet, 'new')
      expect(rulesOf(fleet, request), `seed ${seed}`).toEqual([])

      const { length } = fillWithBound(fleet, request, { seed }).choices
      expect(length, `seed ${seed}`).toBeGreaterThanOrEqual(oneByOne(fleet, request))
    }
  })
}

test('filling a tiny cluster with VMs that each need capacity on two nodes fits as many VMs as a brute-force search', () => {
  let compared = 0
  for (const seed of SEEDS) {
    const chance = createTestRandom(seed)
    const fleet = randomFleet(chance, 4, 6)
    const request = randomPair(chance, fleet, 'new')
    const most = bruteForceMaximum(fleet, request, 3000)
    if (most === undefined) continue

    compared++

    const { bound, choices } = fillWithBound(fleet, request, { seed })
    expect(choices.length, `seed ${seed}`).toBe(most)
    if (bound !== undefined) expect(bound, `seed ${seed}`).toBeGreaterThanOrEqual(most)
  }

  expect(compared).toBeGreaterThan(40)
})

test('filling a cluster with identical VMs stops at the requested number and violates no rule', () => {
  for (const seed of SEEDS) {
    const chance = createTestRandom(seed)
    const fleet = randomFleet(chance, 6, 10)
    const request = randomRequest(chance, fleet, 'new')
    const all = fillWithBound(fleet, request, { seed }).choices.length
    const limit = chance.below(4)
    const some = fillWithBound(fleet, request, { seed, limit }).choices
    expect(some.length, `seed ${seed}`).toBe(Math.min(all, limit))
    expect(rulesOf(fleet, request, limit), `seed ${seed}`).toEqual([])
  }
})

test('VMs run only on the requested nodes, while their failover nodes may be elsewhere', () => {
  let elsewhere = 0
  for (const seed of SEEDS) {
    const chance = createTestRandom(seed)
    const fleet = randomFleet(chance, 6, 10)
    const request = chance.percent(50)
      ? randomPair(chance, fleet, 'new')
      : randomRequest(chance, fleet, 'new')

    const within = Uint8Array.from(fleet.nodes, (_, row) => row % 2)
    for (const { node, failoverNode } of fillWithBound(fleet, request, { seed, within }).choices) {
      expect(within[node], `seed ${seed}`).toBe(1)
      if (within[failoverNode] === 0) elsewhere++
    }
  }

  expect(elsewhere).toBeGreaterThan(20)
})

test('filling a cluster twice with the same seed gives the same placements, and does not modify the cluster model', () => {
  for (const seed of SEEDS.slice(0, 40)) {
    const chance = createTestRandom(seed)
    const fleet = randomFleet(chance, 8, 12)
    const request = randomRequest(chance, fleet, 'new')
    const before = JSON.stringify([...fleet.vms.values(), ...fleet.poolProvisioned])
    const first = fillWithBound(fleet, request, { seed }).choices
    expect(fillWithBound(fleet, request, { seed }).choices, `seed ${seed}`).toEqual(first)
    expect(JSON.stringify([...fleet.vms.values(), ...fleet.poolProvisioned])).toBe(before)
  }
})

test('filling a cluster with VMs that use no resources is rejected unless their number is limited', () => {
  const fleet = randomFleet(createTestRandom(1), 6, 10)
  const request = { ...randomRequest(createTestRandom(1), fleet, 'new'), amounts: [], volumes: [] }
  const free: VmRequest = { ...request, nodes: undefined, failoverMode: 'None' }
  expect(() => fillWithBound(fleet, free, { seed: 1 }).choices).toThrow('need a limit')
  expect(fillWithBound(fleet, free, { seed: 1, limit: 3 }).choices).toHaveLength(3)
})

test('the solver for node pairs accepts only VMs whose guest, replicas and failover capacity occupy exactly two nodes', () => {
  const fleet = randomFleet(createTestRandom(1), 6, 10)
  const pair = { ...randomPair(createTestRandom(1), fleet, 'new'), nodes: undefined }
  const [volume] = pair.volumes.map((one) => ({ ...one, spread: [] }))
  const plain = { ...pair, volumes: [volume!] }
  const cases: [string, VmRequest, boolean][] = [
    ['a volume on two nodes', plain, true],
    ['without failover', { ...plain, failoverMode: 'None' }, true],
    ['no volume, failover anywhere', { ...plain, volumes: [], failoverMode: 'Any' }, true],
    ['no volume, no failover', { ...plain, volumes: [], failoverMode: 'None' }, false],
    ['three replicas', { ...plain, volumes: [{ ...volume!, replicas: 3 }] }, false],
    ['two volumes', { ...plain, volumes: [volume!, volume!] }, false],
    ['VM away from its data', { ...plain, locality: 'Preferred' }, false],
    ['existing volumes', { ...plain, attached: [[0, 1]] }, false],
  ]

  for (const [name, request, expected] of cases) {
    expect(toPairProblem(fleet, request) !== undefined, name).toBe(expected)
  }
})

test('the estimate that places VMs in blocks finds at least as much capacity as placing them one by one, and handles tiny VMs', () => {
  for (const seed of SEEDS) {
    const chance = createTestRandom(seed)
    const fleet = randomFleet(chance, 8, 12)
    const request = randomPair(chance, fleet, 'new')
    const few = countInBlocks(fleet, request, 1_000, { seed })
    expect(few, `seed ${seed}`).toBeGreaterThanOrEqual(oneByOne(fleet, request))

    // A VM that is a million times smaller fits at least a million times as often.
    const part = 2 ** -20
    const tiny = {
      ...request,
      amounts: request.amounts.map((one) => ({ ...one, amount: one.amount * part })),
      volumes: request.volumes.map((one) => ({ ...one, sizeBytes: one.sizeBytes * part })),
    }

    const many = countInBlocks(fleet, tiny, (2 * few) / part + 1, { seed })
    expect(many, `seed ${seed}`).toBeGreaterThanOrEqual((0.8 * few) / part)
  }
})

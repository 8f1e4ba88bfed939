import { describe, expect, it } from 'vitest'
import { createFleet, type Fleet, type VmRequest } from '../fleet/index.ts'
import { applyChoice, createChooser } from './chooser.ts'
import { costFromSteps, createCosts, vmScoreParts, volumeScoreParts } from './cost.ts'
import { createTestRandom, randomFleet, randomVm } from './fixture.ts'
import { fragmentationCost, getResourceScales } from './resource-scale.ts'
import { standaloneVolumeWeights } from './weights.ts'

const sumOf = (parts: readonly { readonly value: number; readonly weight: number }[]) =>
  parts.reduce((sum, { value, weight }) => sum + value * weight, 0)

const VM: VmRequest = {
  name: 'new',
  amounts: [
    { column: 0, amount: 8 },
    { column: 1, amount: 1 },
  ],
  nodes: undefined,
  volumes: [],
  attached: [],
  locality: 'Ignored',
  failoverMode: 'None',
  numa: undefined,
  preference: undefined,
  seed: 0,
}

const OLD = { name: 'old', failoverNode: -1, volumes: [], pinned: false }

/** Nodes with this much memory, some with a GPU. */
function fleetOf(memory: readonly number[], gpus: readonly number[] = []): Fleet {
  const nodes = memory.map((amount, row) => ({
    name: `host-${row}`,
    labels: {},
    capacity: { memory: amount, cpu: 100, gpu: gpus[row] ?? 0 },
  }))

  const columns = ['gpu']
  return createFleet({ nodes, pools: [], columns, failoverColumns: ['memory'], lossLabel: '' })
}

describe('score components', () => {
  it('add up to the negated placement cost, apart from a constant offset caused by node preferences', () => {
    for (let seed = 1; seed <= 100; seed++) {
      const chance = createTestRandom(seed)
      const fleet = randomFleet(chance, 12)
      for (let step = 0; step < 6; step++) {
        const request = randomVm(chance, fleet, `m${step}`)
        const costs = createCosts(fleet)
        const offsets = new Set<number>()
        for (let node = 0; node < fleet.nodeCount; node++) {
          const cost = costFromSteps(costs.vm(request, node))
          if (cost === Infinity) continue

          offsets.add(Math.round((cost + sumOf(vmScoreParts(fleet, request, node))) * 1e5))
        }

        expect(offsets.size, `seed ${seed}`).toBeLessThan(2)

        for (const volume of request.volumes) {
          for (let pool = 0; pool < fleet.poolCount; pool++) {
            const cost = costFromSteps(costs.replica(volume, pool))
            if (cost === Infinity || volume.preference) continue

            expect(-sumOf(volumeScoreParts(fleet, volume, pool))).toBeCloseTo(cost, 5)
          }
        }

        const choice = createChooser(fleet).choose(request)
        if (choice) applyChoice(fleet, request, choice)
      }
    }
  })

  it('never give a negative or NaN cost', () => {
    const fleet = fleetOf([64, 0, 64])
    fleet.setCapacity(2, 0, 0)
    const costs = createCosts(fleet)
    for (const amount of [0, 1, 64]) {
      for (let node = 0; node < 3; node++) {
        expect(costs.vm({ ...VM, amounts: [{ column: 0, amount }] }, node)).toBeGreaterThanOrEqual(
          0,
        )
      }
    }
  })
})

describe('memory fragmentation cost', () => {
  it.each([
    [128, 0, 8, 128 + 64 + 32 + 16 + 8, 16],
    [128, 28, 8, 32 + 16 + 8, 0],
    [128, 28, 4, 4, 8],
    [128, 28, 12, 32 + 16, 128 + 64 + 32],
    [128, 28, 40, 64, 128 + 64],
    [128, 64, 8, 64 + 32 + 16 + 8, 16],
    [128, 100, 16, 16, 32],
  ])(
    'on a node of size %i with %i used, adding %i loses %i of capacity for power-of-two VM sizes and %i for the sizes between',
    (...row) => {
      const [capacity, used, amount, halves, between] = row
      const fleet = fleetOf([capacity])
      fleet.putVm({ ...OLD, node: 0, amounts: [{ column: 0, amount: used }] })
      const broken = fragmentationCost(getResourceScales(fleet)[0]!, 0, amount) * capacity
      expect(broken).toBeCloseTo(halves + between * Math.SQRT1_2, 9)
    },
  )

  it('sends a small VM to the node where it does not reduce the number of large VMs that fit', () => {
    const fleet = fleetOf([128, 128])
    fleet.putVm({ ...OLD, node: 1, amounts: [{ column: 0, amount: 24 }] })
    expect(createChooser(fleet).choose(VM)?.node).toBe(1)
    expect(createChooser(fleet, { holes: 0 }).choose(VM)?.node).toBe(0)
  })
})

it('a VM avoids nodes with a rare resource that it does not need', () => {
  const fleet = fleetOf([64, 64, 64, 64], [4, 0, 0, 0])
  for (let seed = 0; seed < 400; seed++) {
    expect(createChooser(fleet).choose({ ...VM, seed })?.node).not.toBe(0)
  }

  const withGpu = { ...VM, amounts: [...VM.amounts, { column: 2, amount: 1 }] }
  expect(createChooser(fleet).choose(withGpu)?.node).toBe(0)
})

/** Nodes with 64 units of memory and one pool of this name and size; none if the name is empty. */
function fleetWithPools(pools: readonly (readonly [name: string, capacityBytes: number])[]): Fleet {
  const nodes = pools.map((_, row) => ({
    name: `host-${row}`,
    labels: {},
    capacity: { memory: 64, cpu: 100 },
  }))

  return createFleet({
    nodes,
    pools: pools.flatMap(([name, capacityBytes], node) =>
      name === '' ? [] : [{ name, node, capacityBytes }],
    ),
    failoverColumns: ['memory'],
    lossLabel: '',
  })
}

const VOLUME = {
  name: 'data',
  sizeBytes: 10,
  replicas: 1,
  pools: undefined,
  spread: [],
  preference: undefined,
}

const poolsPart = (fleet: Fleet, node: number) =>
  0 - vmScoreParts(fleet, VM, node).find(({ name }) => name === 'pools')!.value

describe('the cost of rare storage pool types', () => {
  it('keeps a VM off a node with a rare pool that the VM does not need, as long as that pool has free space', () => {
    const fleet = fleetWithPools([
      ['fast', 100],
      ['slow', 100],
      ['slow', 100],
      ['', 0],
    ])

    const share = 8 / 64 + 1 / 100
    expect(fleet.nodes.map((_, node) => poolsPart(fleet, node))).toEqual(
      [0.75, 0.5, 0.5, 0].map((rarity) => expect.closeTo(rarity * share, 9)),
    )
    expect(createChooser(fleet).choose(VM)?.node).toBe(3)
    fleet.putVolume({ name: 'old', sizeBytes: 100, pools: [0], pinned: false })
    expect(poolsPart(fleet, 0)).toBe(0)
    fleet.setPoolCapacity(0, 0)
    expect(poolsPart(fleet, 0)).toBe(0)
  })

  it('is zero on all nodes if each node has a pool with a name that no other node uses', () => {
    const own = fleetWithPools([
      ['a', 100],
      ['b', 100],
      ['c', 100],
    ])

    expect(own.nodes.map((_, node) => poolsPart(own, node))).toEqual([0, 0, 0])
  })
})

describe('a replica', () => {
  it('that is placed together with a VM prefers the node with less free memory, given equal free storage', () => {
    const fleet = fleetWithPools([
      ['p', 100],
      ['p', 100],
      ['p', 100],
    ])

    fleet.putVm({ ...OLD, node: 1, amounts: [{ column: 0, amount: 48 }] })

    const costs = createCosts(fleet)
    const [first, filled, last] = [0, 1, 2].map((pool) => costs.replica(VOLUME, pool))
    expect(first).toBe(last)
    expect(filled).toBeLessThan(first!)

    const alone = createCosts(fleet, standaloneVolumeWeights(undefined))
    expect(alone.replica(VOLUME, 1)).toBe(alone.replica(VOLUME, 0))
  })

  it.each([
    ['on an empty node', 0, 0, 0.1],
    ['with half the memory free', 32, 0, 0.05],
    ['with no memory free', 64, 0, 0],
    ['with half the space free', 0, 50, 0.2],
    ['capped when it takes the last free space', 0, 90, 0.4],
  ])(
    'is charged for the free memory that it could leave without storage: %s',
    (_, memory, promised, bound) => {
      const fleet = fleetWithPools([['p', 100]])
      fleet.putVm({ ...OLD, node: 0, amounts: [{ column: 0, amount: memory }] })
      fleet.putVolume({ name: 'old', sizeBytes: promised, pools: [0], pinned: false })
      const part = volumeScoreParts(fleet, VOLUME, 0).find(({ name }) => name === 'bind')
      expect(-part!.value).toBeCloseTo(bound, 9)
    },
  )
})

it('a node preference changes where a VM is placed, depending on its weight', () => {
  const fleet = fleetOf([64, 64])
  const preference = Float64Array.of(0, 1)
  const preferring = { ...VM, preference }
  expect(createChooser(fleet).choose(preferring)?.node).toBe(1)
  fleet.putVm({ ...OLD, node: 1, amounts: [{ column: 0, amount: 50 }] })
  expect(createChooser(fleet).choose(preferring)?.node).toBe(1)
  expect(createChooser(fleet, { preference: 0.01, holes: 0 }).choose(preferring)?.node).toBe(0)
})

import { describe, expect, it } from 'vitest'
import { createFleet, type Fleet, type VmRequest } from '../fleet/index.ts'
import { createChooser } from './chooser.ts'
import { vmObstacle, volumeObstacle } from './obstacle.ts'

/** Two nodes with 10 of everything and a third that is small; a pool of 100 on the first two. */
function threeNodes(): Fleet {
  const capacity = { memory: 10, cpu: 10, gpu: 1 }
  return createFleet({
    nodes: [
      { name: 'one', labels: {}, capacity },
      { name: 'two', labels: {}, capacity },
      { name: 'small', labels: {}, capacity: { memory: 2, cpu: 10 } },
    ],
    pools: [
      { name: 'data', node: 0, capacityBytes: 100 },
      { name: 'data', node: 1, capacityBytes: 100 },
    ],
    columns: ['gpu'],
    failoverColumns: ['memory'],
    lossLabel: '',
  })
}

const VM: VmRequest = {
  name: 'new',
  amounts: [
    { column: 0, amount: 4 },
    { column: 1, amount: 4 },
  ],
  nodes: undefined,
  volumes: [],
  attached: [],
  locality: 'Required',
  failoverMode: 'None',
  numa: undefined,
  preference: undefined,
  seed: 1,
}

const VOLUME = {
  name: 'disk',
  sizeBytes: 60,
  replicas: 1,
  pools: undefined,
  spread: [],
  preference: undefined,
} as const

/** Puts a VM of this size on a node, with an optional failover node. */
function put(fleet: Fleet, node: number, amount: number, failoverNode = -1): void {
  const name = `old-${fleet.vms.size}`
  const amounts = [{ column: 0, amount }]
  fleet.putVm({ name, node, failoverNode, amounts, volumes: [], pinned: false })
}

describe('capacity checks for a VM on a node', () => {
  const cases: readonly [string, (fleet: Fleet) => void, Partial<VmRequest>, object | null][] = [
    ['pass on an empty node', () => {}, {}, null],
    ['pass with exactly enough memory', (fleet) => put(fleet, 0, 6), {}, null],
    [
      'fail if the memory is in use',
      (fleet) => put(fleet, 0, 7),
      {},
      { rule: 'memory', needs: 4, has: 3 },
    ],
    [
      'fail if the memory is reserved for failover from another node',
      (fleet) => put(fleet, 1, 7, 0),
      {},
      { rule: 'memory', needs: 4, has: 3 },
    ],
    [
      'fail with too little CPU',
      () => {},
      { amounts: [{ column: 1, amount: 11 }] },
      { rule: 'cpu', needs: 11, has: 10 },
    ],
    [
      'fail with too few GPUs',
      () => {},
      { amounts: [{ column: 2, amount: 2 }] },
      { rule: 'gpu', needs: 2, has: 1 },
    ],
    [
      'fail if a volume that must be local is remote',
      () => {},
      { attached: [[0], [1]] },
      { rule: 'locality', needs: 2, has: 1 },
    ],
    [
      'pass with a remote volume if locality is only preferred',
      () => {},
      { attached: [[1]], locality: 'Preferred' },
      null,
    ],
    [
      'fail if the pool is too full for a new volume',
      (fleet) => fleet.setPoolCapacity(0, 50),
      { volumes: [VOLUME] },
      { rule: 'space', needs: 60, has: 50, volume: 'disk' },
    ],
    ['pass if a failover node has capacity', () => {}, { failoverMode: 'Any' }, null],
    [
      'fail if no failover node has capacity',
      (fleet) => put(fleet, 1, 7),
      { failoverMode: 'Any' },
      { rule: 'standby', needs: 4, has: 3 },
    ],
    [
      'pass if the VM exactly fills the node and its failover node',
      (fleet) => put(fleet, 0, 5, 1),
      { failoverMode: 'Any', amounts: [{ column: 0, amount: 5 }] },
      null,
    ],
    [
      'report memory first if both the node and its failover node lack it',
      (fleet) => put(fleet, 0, 5, 1),
      { failoverMode: 'Any', amounts: [{ column: 0, amount: 5.5 }] },
      { rule: 'memory', needs: 5.5, has: 5 },
    ],
  ]

  it.each(cases)('%s', (_, prepare, request, expected) => {
    const fleet = threeNodes()
    prepare(fleet)
    expect(vmObstacle(fleet, { ...VM, ...request }, 0)).toEqual(expected)
  })

  it('treat a resource that the node lacks as zero capacity', () => {
    const wanted = { ...VM, amounts: [{ column: 2, amount: 1 }] }
    expect(vmObstacle(threeNodes(), wanted, 2)).toEqual({ rule: 'gpu', needs: 1, has: 0 })
  })
})

describe('the capacity check for a replica in a pool', () => {
  it('counts only the space that is not yet provisioned', () => {
    const fleet = threeNodes()
    expect(volumeObstacle(fleet, VOLUME, 0)).toBe(null)
    fleet.putVolume({ name: 'old', sizeBytes: 41, pools: [0], pinned: false })
    expect(volumeObstacle(fleet, VOLUME, 0)).toEqual({ rule: 'space', needs: 60, has: 59 })
  })
})

describe('VM placement in a small cluster', () => {
  it('does not put two new volumes in the same pool if it has space for only one of them', () => {
    const fleet = threeNodes()
    const volumes = [VOLUME, { ...VOLUME, name: 'second' }]
    const far = { ...VM, volumes, locality: 'Ignored' } as const
    expect(createChooser(fleet).choose(far)?.pools.flat().toSorted()).toEqual([0, 1])
    expect(createChooser(fleet).choose({ ...far, locality: 'Required' })).toBe(null)
  })

  it('lets VMs on different nodes share the reserve of one failover node', () => {
    const fleet = threeNodes()
    fleet.setCapacity(2, 0, 4)

    const nodes = Uint8Array.of(1, 1, 1)
    put(fleet, 0, 4, 2)
    put(fleet, 1, 3)

    const request: VmRequest = { ...VM, nodes, failoverMode: 'Any' }
    expect(createChooser(fleet).choose(request)).toMatchObject({ node: 1, failoverNode: 2 })
  })

  it('does not place all identical requests on the first node', () => {
    const nodes = Array.from({ length: 100 }, (_, row) => ({
      name: `host-${row}`,
      labels: {},
      capacity: { memory: 10, cpu: 10 },
    }))

    const fleet = createFleet({ nodes, pools: [], failoverColumns: [], lossLabel: '' })
    const chooser = createChooser(fleet)
    const seeds = Array.from({ length: 200 }, (_, index) => index * 7919)
    const chosen = new Set(seeds.map((seed) => chooser.choose({ ...VM, seed })?.node))
    expect(chosen.size).toBeGreaterThan(60)
  })
})

import { describe, expect, it } from 'vitest'
import { createFleet, type Fleet } from './fleet.ts'

const OPTIONS = {
  nodes: ['a', 'b', 'c', 'd'].map((name, row) => ({
    name,
    labels: row < 3 ? { rack: `r${row % 2}` } : ({} as Record<string, string>),
    capacity: { memory: 100, cpu: 10 },
  })),
  pools: [
    { name: 'fast', node: 0, capacityBytes: 50 },
    { name: 'slow', node: 0, capacityBytes: 500 },
    { name: 'slow', node: 2, capacityBytes: 500 },
  ],
  columns: ['gpu'],
  failoverColumns: ['memory'],
  lossLabel: 'rack',
}

/** Everything that is counted, to compare. */
function countsOf({ columns, nodeCount, poolProvisioned }: Fleet) {
  return {
    used: columns.map(({ used }) => [...used]),
    reserve: columns.map(({ reserve }) => (reserve ? [...reserve.byNode] : [])),
    inbound: Array.from({ length: nodeCount }, (_, row) => [...columns[0]!.reserve!.toNode(row)]),
    poolProvisioned: [...poolProvisioned],
  }
}

function put(fleet: Fleet, name: string, node: number, failoverNode: number, amount: number): void {
  const amounts = [{ column: 0, amount }]
  fleet.putVm({ name, node, failoverNode, amounts, volumes: [], pinned: false })
}

describe("the fleet (the scheduler's capacity model)", () => {
  it('assigns indexes to nodes, pools, resources and failure domains', () => {
    const fleet = createFleet(OPTIONS)
    expect([fleet.nodeRow('c'), fleet.nodeRow('z')]).toEqual([2, -1])
    expect([fleet.columnRow('cpu'), fleet.columnRow('gpu'), fleet.columnRow('z')]).toEqual([
      1, 2, -1,
    ])
    expect([fleet.poolsOf(0), fleet.poolsOf(1)]).toEqual([[0, 1], []])
    expect([...fleet.domainsOf('rack')]).toEqual([0, 1, 0, -1])
    expect([...fleet.domainsOf('')]).toEqual([0, 1, 2, 3])
    expect(fleet.domainsOf('rack')).toBe(fleet.domainsOf('rack'))
    expect([...fleet.lossDomains]).toEqual([0, 1, 0, 2])
  })

  it('has zero usage after all VMs and volumes are removed', () => {
    const fleet = createFleet(OPTIONS)
    const empty = countsOf(fleet)
    put(fleet, 'm1', 0, 1, 10)
    put(fleet, 'm1', 2, 3, 20)
    put(fleet, 'm2', 0, 3, 5)
    fleet.putVolume({ name: 'v', sizeBytes: 7, pools: [0, 2], pinned: false })
    fleet.putVolume({ name: 'v', sizeBytes: 9, pools: [1, 2], pinned: false })
    expect(countsOf(fleet)).toMatchObject({ poolProvisioned: [0, 9, 9] })
    expect(fleet.columns[0]!.reserve!.byNode[3]).toBe(25)
    for (const name of ['m1', 'm2', 'nobody']) fleet.removeVm(name)
    fleet.removeVolume('v')
    expect(countsOf(fleet)).toEqual(empty)
  })

  it('can be modified independently of its clone', () => {
    const fleet = createFleet(OPTIONS)
    put(fleet, 'm1', 0, 1, 10)

    const clone = fleet.clone()
    const before = countsOf(fleet)
    expect(countsOf(clone)).toEqual(before)
    put(clone, 'm2', 0, 1, 10)
    clone.setCapacity(0, 0, 1)
    clone.setPoolCapacity(0, 1)
    expect(countsOf(fleet)).toEqual(before)
    expect([fleet.columns[0]!.capacity[0], fleet.poolCapacity[0]]).toEqual([100, 50])

    const cloned = countsOf(clone)
    fleet.removeVm('m1')
    expect(countsOf(clone)).toEqual(cloned)
  })

  it.each<[string, (fleet: Fleet) => void, number[]]>([
    ['a VM with a failover node', (fleet) => put(fleet, 'm', 0, 1, 1), [0, 1]],
    ['a VM without a failover node', (fleet) => put(fleet, 'm', 2, -1, 1), [2]],
    [
      'a volume',
      (fleet) => fleet.putVolume({ name: 'v', sizeBytes: 1, pools: [0, 2], pinned: false }),
      [0, 2],
    ],
    ['a new node capacity', (fleet) => fleet.setCapacity(3, 0, 1), [3]],
    ['a new pool capacity', (fleet) => fleet.setPoolCapacity(2, 1), [2]],
  ])('records in its change log which nodes are affected by %s', (_, change, rows) => {
    const fleet = createFleet(OPTIONS)
    change(fleet)
    const { changes, nodeVersion } = fleet
    expect([...changes.since(0)]).toEqual(rows)
    expect([...nodeVersion.keys()].filter((row) => nodeVersion[row]! > 0)).toEqual(rows)
  })

  it('lists each changed node once, and lists all nodes if the change log has overflowed', () => {
    const fleet = createFleet(OPTIONS)
    for (let i = 0; i < 5_000; i++) fleet.setCapacity(i % 2, 0, i)
    expect([...fleet.changes.since(4_999)]).toEqual([1])
    expect([...fleet.changes.since(1_000)]).toEqual([0, 1])
    for (const seen of [-1, 0]) expect([...fleet.changes.since(seen)]).toEqual([0, 1, 2, 3])
  })
})

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { walkRunOptions } from '../../testing/index.ts'
import { applyChoice, createChooser } from '../choose/index.ts'
import type { Fleet, VmRequest } from '../fleet/index.ts'
import { breachesOfChoice } from './admit.ts'
import { assignFailoverNodes } from './assign.ts'
import {
  createTestFleet,
  createTestRules,
  GIB,
  memory,
  type NodeLine,
  putVm,
  putVolume,
} from './fixture.ts'
import { verifyLoss } from './verify.ts'

const SIX: readonly NodeLine[] = [
  ['n1', 16, 'a'],
  ['n2', 16, 'a'],
  ['n3', 16, 'b'],
  ['n4', 16, 'b'],
  ['n5', 16, 'c'],
  ['n6', 16, 'c'],
]

function vm(name: string, gib: number): VmRequest {
  return {
    name,
    amounts: memory(gib),
    nodes: undefined,
    volumes: [],
    attached: [],
    locality: 'Ignored',
    failoverMode: 'Any',
    numa: undefined,
    preference: undefined,
    seed: 1,
  }
}

function at(fleet: Fleet, node: string, failoverNode: string) {
  return { node: fleet.nodeRow(node), failoverNode: fleet.nodeRow(failoverNode), pools: [] }
}

describe('the guarantee check of a placement', () => {
  const fleet = createTestFleet(SIX)
  putVm(fleet, 'web', 8, 'n1', { failoverNode: 'n3' })
  putVm(fleet, 'db', 6, 'n2', { failoverNode: 'n3' })
  putVm(fleet, 'mail', 10, 'n5', { failoverNode: 'n4' })

  const cases: [
    name: string,
    gib: number,
    node: string,
    failoverNode: string,
    breaches: string[],
  ][] = [
    ['passes with a failover node in another rack', 2, 'n5', 'n3', []],
    [
      'fails with a failover node in the same rack',
      2,
      'n3',
      'n4',
      ['its failover node n4 would be lost'],
    ],
    [
      'fails without a failover node',
      2,
      'n3',
      '',
      ['no node reserves failover capacity for the loss of rack=b'],
    ],
    [
      'fails if the failover node lacks capacity for its load from the whole rack',
      3,
      'n2',
      'n3',
      ['n3 has 16 GiB of memory, but failover from rack=a needs 17 GiB of memory'],
    ],
    [
      'fails if the VM takes capacity reserved for failover',
      3,
      'n3',
      'n5',
      ['n3 has 13 GiB of memory, but failover from rack=a needs 14 GiB of memory'],
    ],
  ]

  it.each(cases)('%s', (_name, gib, node, failoverNode, breaches) => {
    const found = breachesOfChoice(fleet, vm('new', gib), at(fleet, node, failoverNode), ['rack'])
    expect(found).toEqual(breaches.map(() => ({ label: 'rack', reason: expect.any(String) })))
    for (const [index, reason] of breaches.entries()) expect(found[index]!.reason).toContain(reason)
  })

  it('can pass for the loss of a rack, yet fail for a failure domain that spans several racks', () => {
    const nodes = [
      { name: 'n1', labels: { rack: 'a', feed: '1' } },
      { name: 'n2', labels: { rack: 'b', feed: '1' } },
    ]

    const crossed = createTestFleet(nodes.map(({ name, labels }) => [name, 16, labels.rack]))
    for (const [row, { labels }] of nodes.entries()) {
      Object.assign(crossed.nodes[row]!.labels, labels)
    }

    const found = breachesOfChoice(crossed, vm('new', 1), at(crossed, 'n1', 'n2'), ['rack', 'feed'])
    expect(found).toEqual([
      { label: 'feed', reason: 'its failover node n2 would be lost together with feed=1' },
    ])
  })

  it('fails if a new volume has most of its replicas in one rack', () => {
    const request = {
      ...vm('new', 1),
      volumes: ['x', 'y'].map((name) => ({
        name,
        sizeBytes: GIB,
        replicas: 3,
        pools: undefined,
        spread: [],
        preference: undefined,
      })),
    }

    const choice = {
      ...at(fleet, 'n1', 'n5'),
      pools: [
        [0, 2, 4],
        [0, 1, 4],
      ],
    }

    expect(breachesOfChoice(fleet, request, choice, ['', 'rack'])).toEqual([
      { label: 'rack', reason: 'volume/y has 2 of its 3 replicas in rack=a' },
    ])
  })
})

describe('assigning failover nodes', () => {
  it('gives a failover node to each VM that lacks one, and lists the VMs for which no node qualifies', () => {
    const fleet = createTestFleet(SIX)
    putVm(fleet, 'big', 14, 'n1')
    putVm(fleet, 'small', 2, 'n1')
    putVm(fleet, 'near', 2, 'n2', { failoverNode: 'n1' })
    putVm(fleet, 'full1', 16, 'n3')
    putVm(fleet, 'full2', 16, 'n4')
    putVm(fleet, 'free', 2, 'n5')
    putVm(fleet, 'other', 2, 'n6')

    const rules = createTestRules({ vms: { full2: { failoverMode: 'None' } } })
    const { assigned, impossible } = assignFailoverNodes(fleet, rules)
    expect(impossible).toEqual(['full1'])
    expect(assigned.map(({ vm: name }) => name).sort()).toEqual([
      'big',
      'free',
      'near',
      'other',
      'small',
    ])
    expect(fleet.vms.get('big')!.failoverNode, 'the fleet is as it was').toBe(-1)
  })

  it("picks only nodes with a replica of the VM's volumes if failover requires local data", () => {
    const fleet = createTestFleet(SIX)
    putVolume(fleet, 'data', 10, ['n1', 'n5', 'n2'])
    putVm(fleet, 'db', 4, 'n1', { volumes: ['data'] })

    const rules = createTestRules({ vms: { db: { failoverMode: 'Replica' } } })
    const failoverNode = fleet.nodeRow('n5')
    expect(assignFailoverNodes(fleet, rules).assigned).toEqual([{ vm: 'db', failoverNode }])
  })

  it('replaces unusable failover nodes', () => {
    const fleet = createTestFleet(SIX)
    putVm(fleet, 'fine', 4, 'n1', { failoverNode: 'n3' })
    putVm(fleet, 'away', 4, 'n1', { failoverNode: 'n4' })
    putVm(fleet, 'short', 14, 'n2', { failoverNode: 'n5' })
    putVm(fleet, 'there', 4, 'n5', { failoverNode: 'n2' })

    const offline = Uint8Array.from(SIX, ([name]) => Number(name === 'n4'))
    const { assigned, impossible } = assignFailoverNodes(fleet, { ...createTestRules(), offline })
    expect([assigned.map(({ vm: name }) => name).sort(), impossible]).toEqual([
      ['away', 'short', 'there'],
      [],
    ])
  })

  it('reassigns all VMs of a failure domain if one-by-one assignment leaves some without a failover node', () => {
    const fleet = createTestFleet([
      ['n1', 16, 'a'],
      ['n2', 16, 'b'],
      ['n3', 8, 'b'],
    ])

    putVm(fleet, 'small', 6, 'n1', { failoverNode: 'n2' })
    putVm(fleet, 'large', 10, 'n1')
    putVm(fleet, 'there', 2, 'n2', { failoverNode: 'n1' })

    const { assigned, impossible } = assignFailoverNodes(fleet, createTestRules())
    const [n2, n3] = [fleet.nodeRow('n2'), fleet.nodeRow('n3')]
    expect(impossible).toEqual(['there'])
    expect(assigned).toEqual([
      { vm: 'large', failoverNode: n2 },
      { vm: 'small', failoverNode: n3 },
    ])
  })

  it('leaves a VM without a failover node if it needs a replica there, and all such nodes are full', () => {
    const fleet = createTestFleet(SIX)
    putVolume(fleet, 'data', 10, ['n1', 'n3', 'n5'])
    putVm(fleet, 'db', 4, 'n1', { volumes: ['data'] })
    putVm(fleet, 'full3', 16, 'n3')
    putVm(fleet, 'full5', 16, 'n5')

    const exempt = { failoverMode: 'None' } as const
    const vms = { db: { failoverMode: 'Replica' }, full3: exempt, full5: exempt } as const
    expect(assignFailoverNodes(fleet, createTestRules({ vms }))).toEqual({
      assigned: [],
      impossible: ['db'],
    })
  })
})

const anyVms = fc.array(
  fc.record({ gib: fc.integer({ min: 1, max: 9 }), node: fc.nat(5), priority: fc.nat(2) }),
  { minLength: 1, maxLength: 14 },
)

describe('N+1 guarantees in random clusters', () => {
  it('VMs with an assigned failover node survive the loss of any rack or node', async () => {
    await fc.assert(
      fc.property(anyVms, (vms) => {
        const fleet = createTestFleet(SIX)
        for (const [i, { gib, node }] of vms.entries()) putVm(fleet, `m${i}`, gib, `n${node + 1}`)
        for (const name of overfull(fleet)) fleet.removeVm(name)
        const { assigned, impossible } = assignFailoverNodes(fleet, createTestRules())
        for (const { vm: name, failoverNode } of assigned) {
          fleet.putVm({ ...fleet.vms.get(name)!, failoverNode })
        }

        const unlucky = Object.fromEntries(
          impossible.map((name) => [name, { failoverMode: 'None' as const }]),
        )

        const rules = createTestRules({ vms: unlucky })
        for (const label of ['rack', '']) {
          for (const { holds, summary } of verifyLoss(fleet, rules, label).checks) {
            expect(holds, summary).toBe(true)
          }
        }
      }),
      walkRunOptions(300),
    )
  })

  it('a placement chosen with a failover node violates no rack or node guarantee', async () => {
    await fc.assert(
      fc.property(anyVms, (vms) => {
        const fleet = createTestFleet(SIX)
        const chooser = createChooser(fleet)
        let admitted = 0
        for (const [i, { gib }] of vms.entries()) {
          const request = vm(`m${i}`, gib)
          const choice = chooser.choose(request)
          if (!choice) continue

          expect(breachesOfChoice(fleet, request, choice, ['rack', ''])).toEqual([])
          applyChoice(fleet, request, choice)
          admitted++
        }

        expect(admitted).toBeGreaterThan(0)

        for (const label of ['rack', '']) {
          for (const { holds, summary } of verifyLoss(fleet, createTestRules(), label).checks) {
            expect(holds, summary).toBe(true)
          }
        }
      }),
      walkRunOptions(300),
    )
  })
})

/** VMs that exceed the capacity of their nodes. */
function overfull(fleet: Fleet): string[] {
  const load = new Float64Array(fleet.nodeCount)
  return fleet.vms.values().flatMap(({ amounts, node, name }) => {
    const { amount } = amounts[0]!
    if (load[node]! + amount > fleet.columns[0]!.capacity[node]!) return [name]

    load[node]! += amount
    return []
  })
}

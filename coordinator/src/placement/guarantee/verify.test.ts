import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { walkRunOptions } from '../../testing/index.ts'
import type { Fleet } from '../fleet/index.ts'
import {
  createTestFleet,
  createTestRules,
  GIB,
  memory,
  type NodeLine,
  putVm,
  putVolume,
} from './fixture.ts'
import { IN_SYNC, type PlacedRules, type VolumeCopies } from './rules.ts'
import { evaluateVolumeSurvival } from './survival.ts'
import { verifyLoss } from './verify.ts'

const FOUR: readonly NodeLine[] = [
  ['n1', 16, 'a'],
  ['n2', 16, 'a'],
  ['n3', 16, 'b'],
  ['n4', 16, 'c'],
]

/** The summary lines of a verification. */
function told(fleet: Fleet, label = 'rack', losses = 1, rules = createTestRules()): string[] {
  return verifyLoss(fleet, rules, label, losses).checks.map(
    ({ holds, impossible, summary }) =>
      `${holds ? 'holds' : impossible ? 'impossible' : 'not found'}: ${summary}`,
  )
}

describe('verifying that a cluster survives the loss of any rack', () => {
  it('passes if the VMs can restart on their assigned failover nodes', () => {
    const fleet = createTestFleet(FOUR)
    putVm(fleet, 'web', 8, 'n1', { failoverNode: 'n3' })
    putVm(fleet, 'db', 6, 'n2', { failoverNode: 'n3' })
    putVm(fleet, 'mail', 4, 'n4', { failoverNode: 'n1' })
    expect(told(fleet)).toEqual([
      'holds: rack=a: all 2 VMs start again, the fullest node n3 with 2 GiB of memory to spare',
      'holds: rack=b: no VM or volume is affected',
      'holds: rack=c: 1 VM starts again, the fullest node n1 with 4 GiB of memory to spare',
    ])
  })

  it('says that a volume loses its only replica, although no guarantee covers it', () => {
    const fleet = createTestFleet(FOUR)
    putVolume(fleet, 'scratch', 1, ['n3'])
    expect(told(fleet)).toContain('holds: rack=b: 1 volume loses its only replica')

    const { checks } = verifyLoss(fleet, createTestRules(), 'rack')
    expect(checks.map(({ unreplicatedCount }) => unreplicatedCount)).toEqual([0, 1, 0])
  })

  it('passes without assigned failover nodes if there is enough free capacity', () => {
    const fleet = createTestFleet(FOUR)
    putVm(fleet, 'web', 10, 'n1')
    putVm(fleet, 'db', 12, 'n2')

    const [check] = verifyLoss(fleet, createTestRules(), 'rack').checks
    expect(check!.holds).toBe(true)
    expect([...check!.restarts].sort()).toEqual([
      ['db', 2],
      ['web', 3],
    ])
  })

  it('reports how much capacity is missing if the VMs do not fit, and marks the shortage as proven', () => {
    const fleet = createTestFleet(FOUR)
    putVm(fleet, 'web', 10, 'n1')
    putVm(fleet, 'db', 12, 'n2')
    putVm(fleet, 'mail', 6, 'n3')
    putVm(fleet, 'full', 16, 'n4')

    const [check] = verifyLoss(fleet, createTestRules(), 'rack').checks
    expect(check).toMatchObject({
      domains: ['a'],
      holds: false,
      impossible: true,
      summary:
        'rack=a: 1 of 2 VMs find no room: 12 GiB of memory short (proven, no remaining node ' +
        'can take db)',
      breaks: [{ subject: 'vm/db', kind: 'Stops' }],
      shortages: [{ resource: 'memory_bytes', where: '', missing: 12 * GIB }],
    })
  })

  it('falls back to an exhaustive search if largest-first packing fails for a small number of VMs', () => {
    const fleet = createTestFleet([
      ['n1', 64, 'a'],
      ['n2', 10, 'b'],
      ['n3', 10, 'b'],
    ])

    // Largest-first packing gives 4+4 and 3+3+3, but all VMs fit as 4+3+3 twice.
    for (const [index, gib] of [4, 4, 3, 3, 3, 3].entries()) putVm(fleet, `m${index}`, gib, 'n1')
    expect(verifyLoss(fleet, createTestRules(), 'rack').checks[0]!.holds).toBe(true)
    putVm(fleet, 'more', 1, 'n1')
    expect(told(fleet)[0]).toContain('proven, the remaining nodes have too little memory')
  })

  it('fails if the lost rack may have the only copies of a write', () => {
    const fleet = createTestFleet(FOUR)
    putVolume(fleet, 'two', 10, ['n1', 'n3'])
    putVolume(fleet, 'near', 10, ['n1', 'n2', 'n3'])
    putVolume(fleet, 'single', 10, ['n1'])

    const [a, b] = verifyLoss(fleet, createTestRules(), 'rack').checks
    expect(a!.breaks).toEqual([
      {
        subject: 'volume/near',
        kind: 'Unavailable',
        reason: 'with 1 of 3 replicas left and up to date, its newest writes may be missing',
      },
    ])
    expect(b!.summary).toBe('rack=b: 2 volumes keep data and quorum with fewer replicas')
  })

  it('fails if a volume would keep only an outdated replica', () => {
    const fleet = createTestFleet(FOUR)
    putVolume(fleet, 'data', 10, ['n1', 'n3'])
    const rules = createTestRules({ volumes: { data: { stale: [2] } } })
    expect(verifyLoss(fleet, rules, 'rack').checks[0]!.breaks).toMatchObject([
      { reason: 'none of its 2 replicas would be both available and up to date' },
    ])
  })

  it('reports the VMs that no guarantee covers, without counting them as violations', () => {
    const fleet = createTestFleet(FOUR)
    putVolume(fleet, 'local', 10, ['n1'])
    putVm(fleet, 'ci', 8, 'n1', { volumes: ['local'] })
    putVm(fleet, 'test', 8, 'n2')

    const rules = createTestRules({ vms: { test: { failoverMode: 'None' } } })
    expect(told(fleet, 'rack', 1, rules)[0]).toBe(
      'holds: rack=a: 1 volume loses its only replica; 2 VMs without a guarantee stop',
    )
  })

  it('restarts a VM only on nodes with its data if the VM requires local replicas', () => {
    const fleet = createTestFleet(FOUR)
    putVolume(fleet, 'data', 10, ['n1', 'n3'])
    putVm(fleet, 'db', 8, 'n1', { volumes: ['data'] })
    putVm(fleet, 'mail', 12, 'n3')

    const rules = createTestRules({ vms: { db: { locality: 'Required' } } })
    expect(told(fleet, 'rack', 1, rules)[0]).toContain('4 GiB of memory short')
    expect(told(fleet)[0]).toContain('1 VM starts again')
  })

  it('treats all nodes without a rack label as one failure domain', () => {
    const fleet = createTestFleet([
      ['n1', 16, ''],
      ['n2', 16, ''],
      ['n3', 16, 'a'],
    ])

    putVm(fleet, 'x', 10, 'n1')
    putVm(fleet, 'y', 10, 'n2')
    expect(told(fleet)[0]).toMatch(/^impossible: no rack: 1 of 2 VMs find no room/)
  })
})

describe('verifying several failure scenarios', () => {
  it('a failover node in another rack covers both rack loss and node loss', () => {
    const fleet = createTestFleet(FOUR)
    putVm(fleet, 'web', 8, 'n1', { failoverNode: 'n3' })
    putVm(fleet, 'db', 8, 'n2', { failoverNode: 'n3' })
    putVm(fleet, 'mail', 8, 'n3', { failoverNode: 'n4' })
    fleet.removeVm('db')

    for (const label of ['rack', '']) {
      expect(verifyLoss(fleet, createTestRules(), label).checks.every(({ holds }) => holds)).toBe(
        true,
      )
    }
  })

  it('simultaneous losses are checked for every combination of domains', () => {
    const fleet = createTestFleet(FOUR)
    putVm(fleet, 'web', 8, 'n1', { failoverNode: 'n2' })
    putVm(fleet, 'mail', 8, 'n3')

    const { checks, sets } = verifyLoss(fleet, createTestRules(), '', 2)
    expect([checks.length, sets]).toEqual([6, 6])
    expect(checks.every(({ holds }) => holds)).toBe(true)
    expect(checks.map(({ domains }) => domains.join(' '))).toEqual([
      'n1 n2',
      'n1 n3',
      'n1 n4',
      'n2 n3',
      'n2 n4',
      'n3 n4',
    ])
  })

  it('only the fullest failure domains are checked if there are too many combinations of simultaneous losses', () => {
    const fleet = createTestFleet(FOUR)
    putVm(fleet, 'web', 8, 'n2')
    putVm(fleet, 'mail', 8, 'n4')

    const { checks, sets } = verifyLoss(fleet, createTestRules(), '', 2, { mostSets: 2 })
    expect(sets).toBe(6)
    expect(checks.map(({ domains }) => domains)).toEqual([['n2', 'n4']])
  })
})

describe('a volume after a loss of nodes', () => {
  // The node nX has the node row and pool row X.
  const soleCopy = (node: number, remote = false) => ({ soleCopies: [{ node, remote }] })
  const cases: [name: string, nodes: string, lost: string, Partial<VolumeCopies>, boolean][] = [
    ['is unusable without its only replica', 'n0', 'n0', {}, false],
    ['survives losing one of two replicas', 'n0 n1', 'n0', {}, true],
    ['survives losing one of three replicas', 'n0 n1 n2', 'n0', {}, true],
    ['is unusable without two of three replicas', 'n0 n1 n2', 'n0 n1', {}, false],
    ['survives losing two of four replicas', 'n0 n1 n2 n3', 'n0 n1', {}, true],
    ['goes by the recorded number of disks', 'n0 n1 n2 n3', 'n0 n1', { copies: 2 }, false],
    ['counts a stale replica as missing', 'n0 n1 n2', 'n0', { stale: [1] }, false],
    ['ignores a replaced replica', 'n0 n1 n2 n3', 'n0 n1', { leaving: [0], copies: 2 }, true],
    ['finds no data in a replaced replica', 'n0 n1', 'n1', { leaving: [0] }, false],
    ['counts a retired replica as missing', 'n0 n1 n2', 'n0', { retiredCount: 1 }, false],
    ['is unusable without its sole copy', 'n0 n1 n2', 'n0', soleCopy(0), false],
    ['needs nothing but its sole copy', 'n0 n1 n2', 'n1 n2', soleCopy(0), true],
    ['survives losing a diskless writer', 'n0 n1', 'n4', soleCopy(4, true), true],
    ['survives losing a replica of a diskless writer', 'n0 n1', 'n0', soleCopy(4, true), true],
    ['needs all replicas without that writer', 'n0 n1 n2', 'n0 n4', soleCopy(4, true), false],
    ['needs all replicas if the writer is unknown', 'n0 n1 n2', 'n0', soleCopy(-1, true), false],
  ]

  it.each(cases)('%s', (_name, nodes, lost, facts, usable) => {
    const rows = ['n0', 'n1', 'n2', 'n3', 'n4']
    const fleet = createTestFleet(rows.map((name): NodeLine => [name, 16, name]))
    putVolume(fleet, 'v', 1, nodes.split(' '))

    const copies = { ...IN_SYNC, ...facts }
    const mask = Uint8Array.from(rows, (row) => Number(lost.split(' ').includes(row)))
    expect(evaluateVolumeSurvival(fleet, fleet.volumes.get('v')!, copies, mask).usable).toBe(usable)
  })
})

/** A tiny cluster as plain numbers. */
const anyFleet = fc
  .record({
    nodes: fc.array(fc.record({ gib: fc.integer({ min: 4, max: 20 }), rack: fc.nat(2) }), {
      minLength: 2,
      maxLength: 5,
    }),
    vms: fc.array(
      fc.record({ gib: fc.integer({ min: 1, max: 9 }), node: fc.nat(4), failoverNode: fc.nat(9) }),
      { maxLength: 7 },
    ),
    barred: fc.array(fc.tuple(fc.nat(6), fc.nat(4)), { maxLength: 4 }),
  })
  .map(({ barred, nodes, vms }) => {
    const fleet = createTestFleet(nodes.map(({ gib, rack }, i) => [`n${i}`, gib, `r${rack}`]))
    for (const [i, { gib, node, failoverNode }] of vms.entries()) {
      fleet.putVm({
        name: `m${i}`,
        node: node % nodes.length,
        failoverNode: failoverNode < nodes.length ? failoverNode : -1,
        amounts: memory(gib),
        volumes: [],
        pinned: false,
      })
    }

    const masks = vms.map((_, m) =>
      barred.some(([vm]) => vm === m)
        ? Uint8Array.from(nodes, (_, h) => (barred.some(([a, b]) => a === m && b === h) ? 0 : 1))
        : undefined,
    )

    const rules = createTestRules({
      vms: Object.fromEntries(masks.map((mask, m) => [`m${m}`, { nodes: mask }])),
    })

    return { fleet, rules }
  })

/** Tries every way to restart the VMs of a rack. */
function bruteForce(fleet: Fleet, rules: PlacedRules, rack: string): boolean {
  const lost = fleet.nodes.map(({ labels }) => labels.rack === rack)
  const free = fleet.nodes.map(
    (_, node) => fleet.columns[0]!.capacity[node]! - fleet.columns[0]!.used[node]!,
  )

  const homeless = fleet.vms.values().filter(({ node }) => lost[node])

  const fits = (index: number): boolean => {
    const vm = homeless[index]
    if (!vm) return true

    const { amount } = vm.amounts[0]!
    const mask = rules.vm(vm.name).nodes
    return free.some((_, node) => {
      if (lost[node] || mask?.[node] === 0 || free[node]! < amount) return false

      free[node]! -= amount
      const found = fits(index + 1)
      free[node]! += amount
      return found
    })
  }

  return fits(0)
}

describe('verifying the loss of many failure domains at once', () => {
  const racks = Array.from({ length: 40 }, (_, n): NodeLine => [`n${n}`, 16, `r${n}`])
  const fleet = createTestFleet(racks)
  putVm(fleet, 'web', 8, 'n0')

  const cases: [losses: number, judged: number, sets: number][] = [
    [1, 40, 40],
    [2, 780, 780],
    [39, 40, 40],
    [40, 1, 1],
    [2 ** 32 - 1, 1, 1],
  ]

  it.each(cases)(
    'for %d simultaneous losses, evaluates %d of the %d possible sets of domains',
    (losses, judged, sets) => {
      const proof = verifyLoss(fleet, createTestRules(), 'rack', losses)
      expect([proof.checks.length, proof.sets]).toEqual([judged, sets])
    },
  )

  it('limits the check to combinations of the fullest racks when 20 of 40 racks may fail together', () => {
    const few = verifyLoss(fleet, createTestRules(), 'rack', 20)
    expect(few.sets).toBe(137846528820)
    expect(few.checks.length).toBeLessThan(20_000)
    expect(few.checks.some(({ domains }) => domains.includes('r0'))).toBe(true)
    expect(verifyLoss(fleet, createTestRules(), 'rack', 1, { share: 1e-9 }).checks).toHaveLength(40)
  })

  it('returns no checks for a cluster without nodes', () => {
    expect(verifyLoss(createTestFleet([]), createTestRules(), 'rack').checks).toEqual([])
  })
})

describe('loss verification in random clusters', () => {
  it('verifyLoss agrees with exhaustive search, and every restart that it plans fits', async () => {
    let broken = 0
    await fc.assert(
      fc.property(anyFleet, ({ fleet, rules }) => {
        for (const check of verifyLoss(fleet, rules, 'rack').checks) {
          const possible = bruteForce(fleet, rules, check.domains[0]!)
          expect(check.holds).toBe(possible)
          if (!possible) expect(check.impossible).toBe(true)
          if (!possible) broken++

          const { capacity, used } = fleet.columns[0]!
          const load = used.slice()
          for (const [name, node] of check.restarts) {
            expect(fleet.nodes[node]!.labels.rack).not.toBe(check.domains[0])
            expect(rules.vm(name).nodes?.[node]).not.toBe(0)
            load[node]! += fleet.vms.get(name)!.amounts[0]!.amount
            expect(load[node]).toBeLessThanOrEqual(capacity[node]!)
          }
        }
      }),
      walkRunOptions(600),
    )
    expect(broken, 'losses that are not survived').toBeGreaterThan(50)
  })
})

import type { PlacementReport } from '@keelson/shared/model'
import { RACK_LABEL } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { explainVm, explainVolume } from '../explanation.ts'
import {
  createPlacementFixture,
  GIB,
  type PlacementFixture,
  vmDemand,
  volumeDemand,
} from '../fixture.ts'
import { placeVm, placeVolume } from '../place.ts'

const subject = { name: 'new', uid: 'new' }
const BRIEF = { explain: false }
const plain = { whyNotNode: '', full: false }

function nodes(count: number, racks = 2): PlacementFixture {
  const scene = createPlacementFixture()
  for (let i = 0; i < count; i++) scene.node(`n${i}`, `r${i % racks}`)
  return scene
}

describe('the report on a failed placement', () => {
  const refused = (scene: PlacementFixture, demand = volumeDemand()): PlacementReport => {
    const { places, report } = placeVolume(scene.state, subject, demand, BRIEF)
    expect(places).toEqual([])
    return report
  }

  const fits = (scene: PlacementFixture, demand = volumeDemand()) =>
    placeVolume(scene.state, subject, demand, BRIEF).places.length > 0

  it('states the needed and available bytes of a full pool, and none for a pool that a rule rejects', () => {
    const scene = nodes(2)
    scene.volume('old', 80, ['n0'])

    const demand = volumeDemand({ sizeBytes: 45 * GIB })
    const verdicts = refused(scene, { ...demand, rules: { ...demand.rules, nodes: ['n0'] } }).nodes
    expect(verdicts.map((one) => [one.node, one.neededBytes, one.availableBytes])).toEqual([
      ['n0', 45 * GIB, 20 * GIB],
      ['n1', undefined, undefined],
    ])
  })

  it('suggests moving another volume out of a full pool, after which the new volume fits', () => {
    const scene = nodes(2)
    scene.volume('old', 30, ['n0'])
    scene.volume('older', 50, ['n0'])
    scene.volume('there', 60, ['n1'])

    const demand = volumeDemand({ sizeBytes: 45 * GIB })
    const { closestMiss, suggestedFix } = refused(scene, demand)
    expect(closestMiss).toBe('n1 lacks 5 GiB in pool p')

    // What is on n1 fits nowhere else, but the smaller volume of n0 fits n1.
    expect(suggestedFix).toBe('moving volume/old away from n0 frees 30 GiB')
    scene.volume('old', 30, ['n1'])
    expect(fits(scene, demand)).toBe(true)
  })

  it('suggests growing the pool if no volume can move, after which the new volume fits', () => {
    const scene = nodes(1)
    scene.volume('old', 95, ['n0'], { pinned: true })
    expect(refused(scene).suggestedFix).toBe('add 5 GiB to pool n0/p')
    scene.pool('n0', 'p', 105)
    expect(fits(scene)).toBe(true)
  })

  it('suggests uncordoning a node, after which placement succeeds', () => {
    const scene = nodes(1)
    scene.node('n0', 'r0', { spec: { schedulable: false } })
    expect(refused(scene).suggestedFix).toBe('keelson node uncordon n0')
    scene.node('n0', 'r0')
    expect(fits(scene)).toBe(true)
  })

  it('suggests adding a missing node label, after which placement succeeds', () => {
    const scene = nodes(1)
    scene.node('x', '')

    const rule = { failureDomain: RACK_LABEL, mode: 'Different' as const, maximumPerDomain: 1 }
    const demand = volumeDemand({ replicas: 2, replicaRules: [rule] })
    expect(refused(scene, demand).suggestedFix).toBe(`keelson node label x ${RACK_LABEL}=…`)
    scene.node('x', 'another')
    expect(fits(scene, demand)).toBe(true)
  })

  it.each([
    [['n1', 'n3', 'n5'], 'in 1 of the 2 domains'],
    [['n1', 'n3'], 'enough for 3 replicas with at most 2 in one domain'],
  ])('explains a limit of two replicas per rack when the pools of %j are full', (full, reason) => {
    const scene = nodes(6)
    for (const node of full) scene.volume(`on-${node}`, 95, [node])

    const rule = { failureDomain: RACK_LABEL, mode: 'Different' as const, maximumPerDomain: 2 }
    const { summary } = refused(scene, volumeDemand({ replicas: 4, replicaRules: [rule] }))
    expect(summary).toContain(`${reason} of ${RACK_LABEL}`)
  })

  it('suggests a lower replica count that would fit', () => {
    const scene = nodes(2)
    expect(refused(scene, volumeDemand({ replicas: 4 })).suggestedFix).toBe('2 replicas would fit')
    expect(fits(scene, volumeDemand({ replicas: 2 }))).toBe(true)
  })

  it('suggests moving another VM off a full node, after which the new VM fits', () => {
    const scene = nodes(2)
    scene.vm('large', 'n0', { memoryBytes: 36 * GIB })
    scene.vm('small', 'n0', { memoryBytes: 8 * GIB })
    scene.vm('other', 'n1', { memoryBytes: 46 * GIB })

    const demand = vmDemand({ compute: { memoryBytes: 20 * GIB } })
    const { node, report } = placeVm(scene.state, subject, demand, [], BRIEF)
    expect(node).toBe('')
    expect(report.closestMiss).toMatch(/^n0 lacks .* of memory$/)
    expect(report.suggestedFix).toMatch(/^moving vm\/small away from n0 frees 8\.\d GiB$/)
    scene.vm('small', 'n1', { memoryBytes: 8 * GIB })
    expect(placeVm(scene.state, subject, demand, [], BRIEF).node).toBe('n0')
  })
})

describe('a placement explanation', () => {
  it("for an existing volume counts that volume's own space as free", () => {
    const scene = nodes(3)
    scene.volume('data', 80, ['n1'])

    const { report } = explainVolume(
      scene.state,
      { volume: scene.state.volumes.get('data')! },
      plain,
    )

    expect(report.nodes.find(({ chosen }) => chosen)).toMatchObject({ node: 'n1', rejectedBy: '' })
    expect(report.summary).toMatch(/^1 × 80 GiB on n1\/p/)
    scene.volume('neighbour', 15, ['n1'])

    const crowded = explainVolume(scene.state, { volume: scene.state.volumes.get('data')! }, plain)
    expect(crowded.report.summary).toMatch(
      /^1 × 80 GiB on n1\/p; if placed now it would go to n[02]/,
    )
  })

  it("for an existing VM counts that VM's own reservation as free, and leaves the cluster model unchanged", () => {
    const scene = nodes(2)
    scene.vm('web', 'n1', { memoryBytes: 50 * GIB })

    const vm = scene.state.virtualMachines.get('web')!
    const explain = () => explainVm(scene.state, { vm }, plain).report
    expect(explain().nodes.find(({ node }) => node === 'n1')).toMatchObject({
      chosen: true,
      rejectedBy: '',
    })
    expect(explain()).toEqual(explain())

    const demand = vmDemand({ compute: { memoryBytes: 50 * GIB } })
    expect(placeVm(scene.state, subject, demand, [], BRIEF).node).toBe('n0')
  })

  it('lists every check that a rejected node fails', () => {
    const scene = nodes(2)
    scene.node('n1', 'r1', { spec: { schedulable: false } })
    scene.volume('old', 95, ['n1'])

    const { whyNot } = explainVolume(
      scene.state,
      { demand: volumeDemand() },
      { whyNotNode: 'n1', full: false },
    )

    expect(whyNot!.summary).toBe('n1/p is rejected: node is not schedulable (cordoned)')
    expect(whyNot!.filters.filter(({ passed }) => !passed)).toEqual([
      {
        filter: 'node-schedulable',
        passed: false,
        reason: 'node is not schedulable (cordoned)',
      },
      { filter: 'space', passed: false, reason: 'needs 10 GiB, 5 GiB can be provisioned' },
    ])
  })

  it('says how much lower a node scored than the chosen one', () => {
    const scene = nodes(2)
    scene.volume('old', 60, ['n1'])

    const { report, whyNot } = explainVolume(
      scene.state,
      { demand: volumeDemand() },
      { whyNotNode: 'n1', full: false },
    )

    const [chosen, other] = ['n0', 'n1'].map(
      (name) => report.nodes.find(({ node }) => node === name)!.totalScore,
    )

    expect(chosen).toBeGreaterThan(other!)
    expect(whyNot!.summary).toMatch(/^n1\/p fits and scores .*, .* less than n0\/p \(space .*\)$/)
    expect(whyNot!.verdict.totalScore).toBe(other)
  })

  it('says so if the queried node has no storage pool, and fails if the node does not exist', () => {
    const scene = nodes(1)
    scene.write({ kind: 'pool', id: 'n0/p', value: undefined })
    const explain = (whyNotNode: string) =>
      explainVolume(scene.state, { demand: volumeDemand() }, { whyNotNode, full: false })

    expect(explain('n0').whyNot!.summary).toBe('n0 has no storage pool')
    expect(() => explain('n9')).toThrow('node "n9" does not exist')
  })

  it('has score totals and rejection counts that match its per-pool entries, for any volume request', async () => {
    const demand = fc.record({
      replicas: fc.integer({ min: 1, max: 3 }),
      sizeBytes: fc.constantFrom(GIB, 20 * GIB, 60 * GIB, 300 * GIB),
    })

    const volumes = fc.array(
      fc.record({ node: fc.integer({ min: 0, max: 4 }), sizeGib: fc.integer({ min: 1, max: 90 }) }),
      { maxLength: 6 },
    )

    await fc.assert(
      fc.property(demand, volumes, (changes, placed) => {
        const scene = nodes(5)
        for (const [index, { node, sizeGib }] of placed.entries()) {
          scene.volume(`v${index}`, sizeGib, [`n${node}`])
        }

        const { report } = explainVolume(
          scene.state,
          { demand: volumeDemand(changes) },
          { whyNotNode: '', full: true },
        )

        for (const { rejectedBy, scores, totalScore } of report.nodes) {
          expect(totalScore).toBe(scores.reduce((sum, one) => sum + one.value * one.weight, 0))
          expect(scores.length > 0).toBe(rejectedBy === '')

          for (const { value, weight } of scores) {
            expect(value >= 0 && value <= 1 && weight >= 0 && Number.isFinite(weight)).toBe(true)
          }
        }

        const rejected = report.nodes.filter(({ rejectedBy }) => rejectedBy !== '').length
        expect(report.funnel.at(-1)!.remaining).toBe(report.nodes.length - rejected)
        expect(report.groups!.reduce((sum, { count }) => sum + count, 0)).toBe(rejected)
      }),
      { numRuns: 60, seed: 1 },
    )
  })
})

describe('a placement report for a cluster of 10,000 nodes', () => {
  const scene = nodes(10_000, 400)
  scene.storageClass('wide', { replicas: 8, failureDomainMode: 'Different' })
  const serialised = (report: PlacementReport) => Buffer.byteLength(JSON.stringify(report))
  const full = { explain: true, full: true }

  it('stays below 64 kB unless the full report is requested', () => {
    const wanted = volumeDemand({ storageClass: 'wide', replicas: 0 })
    const placed = placeVolume(scene.state, subject, wanted, { explain: true }).report
    expect(placed.nodes.filter(({ chosen }) => chosen).length).toBe(8)
    expect(serialised(placed)).toBeLessThan(64 * 1024)

    const large = volumeDemand({ sizeBytes: 900 * GIB, storageClass: 'wide', replicas: 0 })
    const refused = placeVolume(scene.state, subject, large, BRIEF).report
    expect(refused.nodes.length).toBe(50)
    expect(serialised(refused)).toBeLessThan(64 * 1024)

    const nodes = Array.from({ length: 5_000 }, (_, index) => `n${2 * index}`)
    const odd = volumeDemand({ sizeBytes: 900 * GIB, rules: { nodes } })
    expect(serialised(placeVolume(scene.state, subject, odd, BRIEF).report)).toBeLessThan(64 * 1024)

    const vm = vmDemand({
      compute: { memoryBytes: 900 * GIB },
      newVolumes: [large, wanted, wanted],
    })

    const names = ['a', 'b', 'c']
    const { report } = placeVm(scene.state, subject, vm, names, { explain: true })
    expect(serialised(report)).toBeLessThan(64 * 1024)

    const many = Array.from({ length: 32 }, () => large)
    const disks = many.map((_, index) => `disk-${index}`)
    const demand = vmDemand({ newVolumes: many })
    const crowded = placeVm(scene.state, subject, demand, disks, { explain: true }).report
    expect(crowded.parts!.length).toBe(32)
    expect(serialised(crowded)).toBeLessThan(64 * 1024)
    expect(placeVolume(scene.state, subject, wanted, full).report.nodes.length).toBe(10_000)
  })
})

import { RACK_LABEL, type Replica, type VolumeDemand } from '@keelson/shared/model'
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  createPlacementFixture,
  type NodeOverrides,
  type PlacementFixture,
  vmDemand,
  volumeDemand,
} from './fixture.ts'
import { verifyLoss } from './guarantee/index.ts'
import { explainVolume, placedRules, placeTiebreaker, placeVm, placeVolume } from './index.ts'
import type { VolumePlacement } from './types.ts'
import { fleetView } from './view/index.ts'

/** Parses nodes and their racks, written as "a1:a b1:b x". */
function sceneOf(
  nodes: string,
  changes: Readonly<Record<string, NodeOverrides>> = {},
): PlacementFixture {
  const scene = createPlacementFixture()
  for (const [name = '', rack = ''] of nodes.split(' ').map((word) => word.split(':'))) {
    scene.node(name, rack, changes[name])
  }

  return scene
}

type Demand = Parameters<typeof volumeDemand>[0]

function place({ state }: PlacementFixture, demand: Demand = {}, seed = 1): VolumePlacement {
  const subject = { name: 'data', uid: `uid ${seed}` }
  return placeVolume(state, subject, volumeDemand({ replicas: 2, ...demand }), { explain: false })
}

const ALL = 'a1:a a2:a b1:b b2:b c1:c'
/** Two replicas, on a1 and b1. */
const ON_TWO: Demand = { rules: { nodes: ['a1', 'b1', 'c1'] } }
const full = (name: string): NodeOverrides => ({ labels: { full: name } })

describe('the tiebreaker node', () => {
  const cases: [
    name: string,
    nodes: string,
    copies: string,
    tieBreaker: string,
    demand: Demand,
    changes?: Readonly<Record<string, NodeOverrides>>,
  ][] = [
    ['is in a rack without replicas', ALL, 'a1 b1', 'c1', {}],
    [
      'is in the rack with the fewest replicas',
      'a1:a a2:a b1:b b2:b b3:b',
      'a1 b1 b2 b3',
      'a2',
      {},
    ],
    ['is in a known rack rather than an unknown one', 'a1:a b1:b x1 c1:c', 'a1 b1', 'c1', {}],
    [
      'is in an unknown rack rather than one with a replica',
      'a1:a a2:a b1:b x1',
      'a1 b1',
      'x1',
      {},
    ],
    ['is a third node if no node has a rack', 'x1 x2 x3', 'x1 x2', 'x3', {}],
    ['is not offline', ALL, 'a1 b1', 'a2 b2', {}, { c1: { status: { phase: 'Offline' } } }],
    ['is not cordoned', ALL, 'a1 b1', 'a2 b2', {}, { c1: { spec: { schedulable: false } } }],
    ['supports DRBD', ALL, 'a1 b1', 'a2 b2', {}, { c1: { status: { capabilities: ['kvm'] } } }],
    ['is not an excluded node', ALL, 'a1 b1', 'a2 b2', { rules: { excludedNodes: ['c1'] } }],
    ['is one of the selected nodes', ALL, 'a1 b1', 'b2', { rules: { nodes: ['a1', 'b1', 'b2'] } }],
    [
      'matches the selector',
      ALL,
      'a1 b1',
      'a2',
      { rules: { nodeSelector: 'full' } },
      { a2: full('y') },
    ],
    [
      'has no taint that is not tolerated',
      ALL,
      'a1 b1',
      'a2 b2',
      {},
      { c1: { spec: { taints: [{ key: 'k', value: '', effect: 'NoSchedule' }] } } },
    ],
    [
      'avoids a PreferNoSchedule taint',
      'a1:a b1:b c1:c d1:d',
      'a1 b1',
      'd1',
      {},
      { c1: { spec: { taints: [{ key: 'k', value: '', effect: 'PreferNoSchedule' }] } } },
    ],
    ['is omitted for an odd number of replicas', ALL, 'a1 b1 c1', '', { replicas: 3 }],
    ['is omitted for a single replica', ALL, 'a1', '', { replicas: 1 }],
    ['is omitted in mode Never', ALL, 'a1 b1', '', { tieBreakerMode: 'Never' }],
    ['is omitted if every node has a replica', 'a1:a b1:b', 'a1 b1', '', {}],
  ]

  it.each(cases)('%s', (_name, hosts, copies, wanted, demand, changes) => {
    const scene = sceneOf(hosts, changes)
    const nodes = copies.split(' ')
    const asked = volumeDemand({ replicas: nodes.length, ...demand })
    for (let seed = 0; seed < 32; seed++) {
      const node = placeTiebreaker(scene.state, { uid: `uid ${seed}` }, asked, nodes)
      expect(wanted.split(' ')).toContain(node)
    }
  })

  it('is in the same failure domain as the replicas if they must be colocated', () => {
    const scene = sceneOf('a1:a a2:a a3:a b1:b')
    scene.storageClass('same', { failureDomainMode: 'Same' })
    const demand = volumeDemand({ replicas: 2, storageClass: 'same' })
    expect(placeTiebreaker(scene.state, { uid: 'u' }, demand, ['a1', 'a2'])).toBe('a3')
  })

  it('follows the failure domain rules of both the storage class and the volume', () => {
    const zone = (name: string) => ({ labels: { zone: name } })
    const scene = sceneOf('a1:a b1:b c1:c d1:d', {
      a1: zone('x'),
      b1: zone('y'),
      c1: zone('x'),
      d1: zone('z'),
    })

    const replicaRules: VolumeDemand['replicaRules'] = [
      { failureDomain: 'zone', mode: 'Different', maximumPerDomain: 1 },
    ]

    const demand = volumeDemand({ replicas: 2, replicaRules })
    expect(placeTiebreaker(scene.state, { uid: 'u' }, demand, ['a1', 'b1'])).toBe('d1')
  })

  it('is the node with the fewest volumes, with ties broken by the seed', () => {
    const scene = sceneOf('a1:a b1:b c1:c d1:d e1:e')

    const among = () => {
      const demand = volumeDemand({ replicas: 2 })
      const some = Array.from({ length: 60 }, (_, seed) =>
        placeTiebreaker(scene.state, { uid: `uid ${seed}` }, demand, ['a1', 'b1']),
      )

      return [...new Set(some)].sort().join(' ')
    }

    expect(among()).toBe('c1 d1 e1')
    scene.volume('v1', 1, ['c1'])
    expect(among()).toBe('d1 e1')
  })

  it('is chosen with regard to the tiebreakers of other volumes that are placed at the same time', () => {
    const { state } = sceneOf('a1:a b1:b c1:c d1:d e1:e')
    const newVolumes = Array.from({ length: 3 }, () =>
      volumeDemand({ replicas: 2, rules: { nodes: ['a1', 'b1', 'c1', 'd1', 'e1'] } }),
    )

    const names = newVolumes.map((_, index) => `data${index}`)
    const subject = { name: 'vm', uid: 'vm' }
    const demand = vmDemand({ newVolumes })
    const { tiebreakers, volumes } = placeVm(state, subject, demand, names, {
      explain: false,
    })

    expect(tiebreakers).toHaveLength(3)

    for (const [index, node] of tiebreakers.entries()) {
      expect(volumes[index]!.map((one) => one.node)).not.toContain(node)
    }

    expect(new Set(tiebreakers).size).toBeGreaterThan(1)
  })

  it('is omitted if it would share a rack with one of two replicas while a rack-loss guarantee is enforced', () => {
    const scene = sceneOf('a1:a a2:a b1:b b2:b')
    expect(place(scene).tieBreaker).not.toBe('')
    scene.policy({ guarantees: [{ failureDomain: RACK_LABEL, losses: 1, mode: 'Enforce' }] })
    expect(place(scene).tieBreaker).toBe('')
    expect(place(scene, { replicas: 4 }).tieBreaker, 'no host is left').toBe('')
    scene.node('c1', 'c')
    expect(place(scene, { rules: { nodes: ['a1', 'b1', 'a2', 'c1'] } }).tieBreaker).not.toBe('')
  })
})

describe('the placement report', () => {
  const tight: Demand = { rules: { nodes: ['a1', 'a2', 'b1'] } }
  const cases: [name: string, demand: Demand, remark: RegExp][] = [
    ['names the tie-breaker', ON_TWO, /; tie-breaker on (a1|b1|c1)$/],
    [
      'warns if losing the rack of the tiebreaker loses quorum',
      tight,
      /on a\d, though the loss of rack a would lose quorum$/,
    ],
    [
      'says when no node can hold a tiebreaker',
      { rules: { nodes: ['a1', 'b1'] } },
      /; no tie-breaker: no other node can hold one$/,
    ],
    [
      'mentions no tiebreaker in mode Never',
      { tieBreakerMode: 'Never' },
      /^2 × 10 GiB on \S+, \S+$/,
    ],
  ]

  it.each(cases)('%s', (_name, demand, remark) => {
    const scene = sceneOf(ALL)
    expect(place(scene, demand).report.summary).toMatch(remark)
    const explained = { demand: volumeDemand({ replicas: 2, ...demand }) }
    const { report } = explainVolume(scene.state, explained, { whyNotNode: '', full: false })
    expect(report.summary).toMatch(remark)
  })

  it('for a VM describes the tiebreaker of each of its new volumes', () => {
    const { state } = sceneOf(ALL)
    const newVolumes = [volumeDemand({ replicas: 2 }), volumeDemand()]
    const subject = { name: 'vm', uid: 'vm' }
    const demand = vmDemand({ newVolumes })
    const { report } = placeVm(state, subject, demand, ['d0', 'd1'], { explain: false })
    expect(report.parts!.map(({ summary }) => summary.includes('tie-breaker'))).toEqual([
      true,
      false,
    ])
  })
})

/** Stores a volume on the nodes that the scheduler chooses. */
function make(scene: PlacementFixture, { places, tieBreaker }: VolumePlacement): void {
  scene.volume(
    'data',
    10,
    places.map(({ node }) => node),
  )

  const volume = scene.state.volumes.get('data')!
  const [copy] = volume.status.replicas
  const tiebreaker: Replica = { ...copy!, node: tieBreaker, pool: '', role: 'TieBreaker' }
  const replicas = [...volume.status.replicas, ...(tieBreaker === '' ? [] : [tiebreaker])]
  const value = { ...volume, status: { ...volume.status, replicas } }
  scene.write({ kind: 'volume', id: 'data', value })
}

describe('a volume with a tie-breaker', () => {
  it('survives the loss of any rack if there is one more rack than replicas', () => {
    const racks = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 3, maxLength: 6 })
    fc.assert(
      fc.property(racks, fc.constantFrom(2, 4), fc.nat(99), (sizes, replicas, seed) => {
        fc.pre(sizes.length > replicas)
        const nodes = sizes.flatMap((size, rack) =>
          Array.from({ length: size }, (_, index) => `h${rack}${index}:r${rack}`),
        )

        const scene = sceneOf(nodes.join(' '))
        const placement = place(scene, { replicas }, seed)
        expect(placement.tieBreaker).not.toBe('')
        make(scene, placement)

        const view = fleetView(scene.state)
        for (const label of [RACK_LABEL, '']) {
          for (const { breaks } of verifyLoss(view.fleet, placedRules(view), label).checks) {
            expect(breaks).toEqual([])
          }
        }
      }),
      { numRuns: 60, seed: 7 },
    )
  })

  it('does not survive the loss of a rack that holds both the tiebreaker and half of the replicas', () => {
    const scene = sceneOf('a1:a a2:a b1:b')
    make(scene, place(scene))
    const view = fleetView(scene.state)
    const { checks } = verifyLoss(view.fleet, placedRules(view), RACK_LABEL)
    expect(checks.map(({ breaks }) => breaks.length)).toEqual([1, 0])
  })
})

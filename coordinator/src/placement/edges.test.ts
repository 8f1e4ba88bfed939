/** Edge cases: clusters that are empty, have no usable node, or shrank below their reservations. */
import { RACK_LABEL } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import {
  createPlacementFixture,
  GIB,
  type PlacementFixture,
  vmDemand,
  volumeDemand,
} from './fixture.ts'
import {
  buildClusterModel,
  checkGuarantee,
  createFlavorCounter,
  fleetView,
  placedRules,
  placeVm,
  placeVms,
  placeVolume,
  planMoves,
  simulateSteps,
} from './index.ts'

const BRIEF = { explain: false }
const SUBJECT = { name: 'new', uid: 'uid of new' }

/** Three nodes in three racks. */
function three(change: (scene: PlacementFixture) => void = () => undefined): PlacementFixture {
  const scene = createPlacementFixture()
  for (const [index, name] of ['n0', 'n1', 'n2'].entries()) scene.node(name, `r${index}`)
  change(scene)
  return scene
}

const place = ({ state }: PlacementFixture, demand = volumeDemand()) =>
  placeVolume(state, SUBJECT, demand, BRIEF)

const run = ({ state }: PlacementFixture, demand = vmDemand()) =>
  placeVm(state, SUBJECT, demand, [], BRIEF)

const flavors = [
  { name: 'vm', demand: { type: 'VirtualMachine' as const, virtualMachine: vmDemand() } },
  { name: 'volume', demand: { type: 'Volume' as const, volume: volumeDemand({ replicas: 2 }) } },
]

const counts = ({ state }: PlacementFixture) =>
  flavors.map(
    createFlavorCounter(fleetView(state), { failureDomain: RACK_LABEL, labelSelector: '' }),
  )

const plan = ({ state }: PlacementFixture) =>
  planMoves(state, {
    objective: 'Spread',
    budgetBytes: 0,
    maximumMoves: 10,
    labelSelector: '',
    seed: 1,
  })

function verify({ state }: PlacementFixture) {
  const view = fleetView(state)
  const guarantee = { failureDomain: '', losses: 1, mode: 'Enforce' as const }
  return checkGuarantee(view.fleet, placedRules(view), guarantee)
}

describe('a cluster without usable nodes', () => {
  const offline = { status: { phase: 'Offline' as const } }
  const cordoned = { spec: { schedulable: false } }
  it('rejects placements and reports zero capacity if there are no nodes', () => {
    const scene = createPlacementFixture()
    expect(place(scene)).toMatchObject({ places: [], report: { placeable: false } })
    expect(place(scene).report.summary).toMatch(/./)
    expect(run(scene)).toMatchObject({ node: '', report: { placeable: false } })
    expect(counts(scene).map(({ now }) => [now.count, now.upperBound])).toEqual([
      [0, 0],
      [0, 0],
    ])
    expect(plan(scene).moves).toEqual([])
    expect(verify(scene)).toEqual([])
  })

  it.each([
    ['cordoned', cordoned, 'cordoned'],
    ['offline', offline, 'Offline'],
  ])('rejects placements and says why if all nodes are %s', (_what, change, word) => {
    const scene = three((s) => {
      for (const [index, name] of ['n0', 'n1', 'n2'].entries()) s.node(name, `r${index}`, change)
    })

    expect(place(scene).report.groups![0]!.example).toContain(word)
    expect(run(scene).report.groups![0]!.example).toContain(word)
    expect(counts(scene).map(({ now }) => now.count)).toEqual([0, 0])
    expect(plan(scene).moves).toEqual([])
  })
})

describe('a pool that shrinks below its provisioned size', () => {
  /** The pool of n0 has 80 GiB provisioned, and shrinks to 10 GiB. */
  const shrunk = () =>
    three((scene) => {
      for (let index = 0; index < 4; index++) scene.volume(`v${index}`, 20, ['n0', 'n1'])
      fleetView(scene.state)
      scene.pool('n0', 'p', 10)
    })

  it('gets no new replica, however small', () => {
    const scene = shrunk()
    const { places } = place(scene, volumeDemand({ sizeBytes: 2 ** 20, replicas: 2 }))
    expect(places.map(({ node }) => node).sort()).toEqual(['n1', 'n2'])

    const { report } = place(scene, volumeDemand({ sizeBytes: 2 ** 20, replicas: 3 }))
    expect(report.placeable).toBe(false)
    expect(report.closestMiss).not.toMatch(/-\d/)
    expect(JSON.stringify(report)).not.toMatch(/NaN|-\d+(\.\d+)? [KMGT]?iB/)
  })

  it('adds no capacity, does not fail the N+1 verification, and does not prevent draining its node', () => {
    const scene = shrunk()
    const [, volume] = counts(scene)

    // Two replicas on n1, which has 20 GiB left, and on n2, which has 100.
    expect(volume!.now).toMatchObject({ count: 2, upperBound: 2 })
    expect(verify(scene).every(({ holds }) => holds)).toBe(true)

    const { moves } = plan(scene)
    expect(moves.every(({ toNode }) => toNode !== 'n0')).toBe(true)

    const steps = [{ type: 'DrainNode' as const, node: 'n0' }]
    const [result] = simulateSteps(buildClusterModel(fleetView(scene.state)), steps)
    expect(result!.moves.map(({ toNode }) => toNode)).toEqual(['n2', 'n2', 'n2', 'n2'])
  })
})

describe('a node whose memory shrinks below its reservations', () => {
  const shrunk = () =>
    three((scene) => {
      for (let index = 0; index < 4; index++) scene.vm(`m${index}`, 'n0', { memoryBytes: 10 * GIB })
      fleetView(scene.state)
      const capacity = { cpuMillis: 16_000, memoryBytes: 16 * GIB, storageBytes: 0 }
      scene.node('n0', 'r0', { status: { capacity } })
    })

  it('gets no new VM, while the other nodes stay usable', () => {
    const scene = shrunk()
    expect(run(scene).node).not.toBe('n0')

    const only = vmDemand({ rules: { nodes: ['n0'] }, compute: { memoryBytes: 2 ** 20 } })
    const { report } = run(scene, only)
    expect(report.placeable).toBe(false)
    expect(JSON.stringify(report)).not.toMatch(/NaN|-\d+(\.\d+)? [KMGT]?iB/)

    const others = createPlacementFixture()
    for (const name of ['n1', 'n2']) others.node(name, 'r1')
    expect(counts(scene)[0]!.now.count).toBe(counts(others)[0]!.now.count)
    expect(verify(scene).length).toBe(3)
    expect(plan(scene).moves.every(({ toNode }) => toNode !== 'n0')).toBe(true)
  })
})

describe('affinity rules between a VM and its new volumes', () => {
  const rule = {
    target: 'Volume' as const,
    labelSelector: '',
    failureDomain: '',
    strength: 'Required' as const,
    weight: 1,
  }

  const withVolumes = (relation: 'Apart' | 'Together', locality: 'Required' | 'Ignored') =>
    vmDemand({
      newVolumes: [
        volumeDemand(),
        volumeDemand({ rules: { affinities: [{ ...rule, names: ['a'], relation }] } }),
      ],
      volumeLocality: locality,
    })

  const make = (demand: ReturnType<typeof withVolumes>) =>
    placeVm(three().state, SUBJECT, demand, ['a', 'b'], BRIEF)

  it('are satisfied where possible', () => {
    const together = make(withVolumes('Together', 'Required'))
    expect(together.volumes[0]![0]!.node).toBe(together.volumes[1]![0]!.node)
  })

  it('cause the VM to be rejected, with the rule named, if they cannot be satisfied', () => {
    const { node, report } = make(withVolumes('Apart', 'Required'))
    expect(node).toBe('')
    expect(report.summary).toContain('volume/a')
  })
})

describe('batch placement', () => {
  const wanted = (name: string, demand = vmDemand()) => ({
    subject: { name, uid: name },
    demand,
    newVolumes: [],
  })

  it('rejects all 256 VMs of a batch if they are too large, and gives a reason for each', () => {
    const impossible = vmDemand({ compute: { memoryBytes: 2 ** 46 } })
    const all = Array.from({ length: 256 }, (_, index) => wanted(`m${index}`, impossible))
    for (const { node, report } of placeVms(three().state, all)) {
      expect(node).toBe('')
      expect(report.summary).toMatch(/./)
    }
  })

  it('does not overcommit the nodes when all 256 VMs of a batch have the same name', () => {
    const all = Array.from({ length: 256 }, () => wanted('same'))
    const placed = placeVms(three().state, all).filter(({ node }) => node !== '')

    // 4 GiB each on three nodes with 64 GiB.
    expect(placed.length).toBeLessThanOrEqual(48)
  })

  it('rejects only the later of two VMs that state conflicting rules for the same placement group', () => {
    const group = { name: 'g', relation: 'Apart' as const, failureDomain: '' }
    const member = (name: string, maximumPerDomain: number) =>
      wanted(
        name,
        vmDemand({
          rules: { groups: [{ ...group, strength: 'Required', maximumPerDomain }] },
        }),
      )

    const [first, second] = placeVms(three().state, [member('a', 1), member('b', 2)])
    expect(first!.node).not.toBe('')
    expect(second!.report.summary).toContain('different rules for group "g"')
  })
})

describe('anti-affinity', () => {
  const apartFrom = (target: 'Volume' | 'VirtualMachine', name: string) => ({
    affinities: [
      {
        relation: 'Apart',
        strength: 'Required',
        failureDomain: '',
        target,
        weight: 0,
        names: [name],
        labelSelector: '',
      } as const,
    ],
  })

  it.each(['n0', 'n1', 'n2'])(
    'between a VM and its new volume puts the VM on %s, the only node without a replica',
    (freeNode) => {
      const scene = three()
      scene.storageClass('remote', { access: 'Remote' })

      const volume = volumeDemand({
        replicas: 2,
        storageClass: 'remote',
        rules: { excludedNodes: [freeNode] },
      })

      const demand = vmDemand({
        newVolumes: [volume],
        volumeLocality: 'Preferred',
        rules: apartFrom('Volume', 'data'),
      })

      const { node } = placeVm(scene.state, SUBJECT, demand, ['data'], BRIEF)

      expect(node).toBe(freeNode)
    },
  )

  it('of VM A against VM B also keeps B from failing over to the node of A, but does not restrict other VMs', () => {
    const { state } = three((scene) => {
      scene.vm('plain', 'n0')
      scene.vm('target', 'n0')
      scene.vm('owner', 'n1', {}, apartFrom('VirtualMachine', 'target'))
    })

    const rules = placedRules(fleetView(state))

    expect(rules.vm('plain').nodes?.[1]).not.toBe(0)
    expect(rules.vm('target').nodes?.[1]).toBe(0)
  })
})

import type { GuaranteeMode } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { planFailoverNodes } from './failover-nodes.ts'
import { createPlacementFixture, type PlacementFixture, vmDemand, volumeDemand } from './fixture.ts'
import { placeVm, placeVms, placeVolume } from './place.ts'
import { rescheduleVmOn } from './reschedule.ts'

const RACK = 'topology.kubernetes.io/rack'
const FEED = 'power/feed'

/** Nodes in racks a, b, c; the power feeds cut across the racks. */
function createCluster(nodes: readonly (readonly [name: string, rack: string, feed: string])[]) {
  const scene = createPlacementFixture()
  for (const [name, rack, feed] of nodes) {
    scene.node(name, rack, { labels: { [RACK]: rack, [FEED]: feed } })
  }

  return scene
}

function guarantee(scene: PlacementFixture, labels: Readonly<Record<string, GuaranteeMode>>): void {
  const guarantees = Object.entries(labels).map(([failureDomain, mode]) => ({
    failureDomain,
    losses: 1,
    mode,
  }))

  scene.policy({ guarantees })
}

const SUBJECT = { name: 'new', uid: 'new' }
const BRIEF = { explain: false }

describe('N+1 guarantees for node labels whose failure domains overlap', () => {
  const four = [
    ['n1', 'a', '1'],
    ['n2', 'b', '1'],
    ['n3', 'a', '2'],
    ['n4', 'b', '2'],
  ] as const

  it('put a VM and its failover node in different failure domains under every label', () => {
    const scene = createCluster(four)
    guarantee(scene, { [RACK]: 'Enforce', [FEED]: 'Enforce', '': 'Enforce' })

    const opposite: Record<string, string> = { n1: 'n4', n2: 'n3', n3: 'n2', n4: 'n1' }
    for (const { meta } of scene.state.nodes.values()) {
      const demand = vmDemand({ rules: { nodes: [meta.name, opposite[meta.name]!] } })
      const { node, standbyNode } = placeVm(scene.state, SUBJECT, demand, [], BRIEF)
      expect(standbyNode).toBe(opposite[node])
      const on = rescheduleVmOn(scene.state, SUBJECT, vmDemand(), meta.name, BRIEF)
      expect(on.standbyNode).toBe(opposite[meta.name])
    }

    scene.vm('old', 'n1')
    expect(planFailoverNodes(scene.state)).toEqual([{ vm: 'old', standbyNode: 'n4' }])
  })

  it('reject a VM in batch placement too, if it would share a failure domain with its failover node', () => {
    const scene = createCluster(four.slice(0, 3))
    guarantee(scene, { [RACK]: 'Enforce', [FEED]: 'Enforce' })
    const demand = vmDemand({ rules: { nodes: ['n1', 'n3'] } })

    const [placement] = placeVms(scene.state, [{ subject: SUBJECT, demand, newVolumes: [] }])

    expect(placement!.report.summary).toContain('a guarantee forbids')
  })

  it('reject a VM and give the reason, if every possible failover node shares a failure domain with it', () => {
    const scene = createCluster(four.slice(0, 3))
    guarantee(scene, { [RACK]: 'Enforce', [FEED]: 'Enforce' })

    const demand = vmDemand({ rules: { nodes: ['n1', 'n3'] } })
    const { node, report } = placeVm(scene.state, SUBJECT, demand, [], BRIEF)
    expect(node).toBe('')
    expect(report.summary).toMatch(
      /a guarantee forbids n\d: its failover node n\d would be lost together with rack=a$/,
    )
  })
})

describe('volume placement under a guarantee to survive the loss of a rack', () => {
  const three = [
    ['n1', 'a', '1'],
    ['n2', 'a', '1'],
    ['n3', 'b', '1'],
  ] as const

  const place = (scene: PlacementFixture, replicas: number, nodes: readonly string[] = []) =>
    placeVolume(scene.state, SUBJECT, volumeDemand({ replicas, rules: { nodes } }), BRIEF)

  const cases: [mode: GuaranteeMode, replicas: number, nodes: string[], placed: boolean][] = [
    ['Enforce', 1, ['n1'], true],
    ['Enforce', 2, [], true],
    ['Enforce', 2, ['n1', 'n2'], false],
    ['Enforce', 3, [], false],
    ['Warn', 2, ['n1', 'n2'], true],
    ['Warn', 3, [], true],
    ['Off', 3, [], true],
  ]

  it.each(cases)(
    'in mode %s, a volume with %i replicas and the node restriction %j is placed: %s',
    (mode, replicas, nodes, placed) => {
      const scene = createCluster(three)
      guarantee(scene, { [RACK]: mode })
      const { places, report } = place(scene, replicas, nodes)
      expect(places).toHaveLength(placed ? replicas : 0)
      expect(report.summary.includes('an enforced guarantee allows at most 1 of')).toBe(!placed)
    },
  )

  it('rejects a node without the failure domain label, and suggests labeling it', () => {
    const scene = createCluster(three.slice(0, 2))
    scene.node('n4', '')
    guarantee(scene, { [RACK]: 'Enforce' })

    const { report } = place(scene, 2)
    expect(report.placeable).toBe(false)
    expect(report.suggestedFix).toBe(`keelson node label n4 ${RACK}=…`)
  })
})

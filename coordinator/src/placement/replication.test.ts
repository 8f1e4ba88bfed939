import type { NodeReplication } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { createPlacementFixture, type PlacementFixture, vmDemand, volumeDemand } from './fixture.ts'
import { placeVm, placeVolume } from './index.ts'

/** Nodes with their DRBD major version: "a:8 b:9". */
function sceneOf(nodes: string): PlacementFixture {
  const scene = createPlacementFixture()
  for (const [name = '', major = ''] of nodes.split(' ').map((word) => word.split(':'))) {
    scene.node(name, name, { status: { replication: drbd(major === '8') } })
  }

  return scene
}

const drbd = (isOld: boolean): NodeReplication => ({
  address: '192.0.2.1',
  moduleVersion: isOld ? '8.4.11' : '9.2.19',
  toolsVersion: '9.22.0',
  maximumReplicas: isOld ? 2 : 8,
  quorum: !isOld,
  limits: [],
})

function place({ state }: PlacementFixture, replicas: number, seed: number) {
  const subject = { name: 'data', uid: `uid ${seed}` }
  return placeVolume(state, subject, volumeDemand({ replicas }), { explain: false })
}

describe('volume placement by the DRBD version of the nodes', () => {
  const cases: [nodes: string, replicas: number, allowed: string[], summary: string][] = [
    ['a:8 b:8 c:8', 2, ['a b', 'a c', 'b c'], ''],
    ['a:9 b:9 c:9', 2, ['a b', 'a c', 'b c'], ''],
    ['a:8 b:9 c:8', 2, ['a c'], ''],
    ['a:9 b:8 c:9 d:8', 2, ['a c', 'b d'], ''],
    ['a:8 b:8 c:8', 3, [], 'cannot be placed'],
    ['a:8 b:9 c:9 d:9', 3, ['b c d'], ''],
    ['a:8 b:9', 2, [], '2 replicas in one version of DRBD need 2 nodes there'],
  ]

  it.each(cases)(
    'with the nodes and versions %s, a volume with %i replicas gets one of the placements %j, or is rejected if none is listed %s',
    (hosts, replicas, allowed, summary) => {
      for (let seed = 0; seed < 8; seed++) {
        const { places, report } = place(sceneOf(hosts), replicas, seed)
        const nodes = places.map(({ node }) => node).sort()
        if (allowed.length === 0) {
          expect(nodes).toEqual([])
          expect(report.summary).toContain(summary)
        } else {
          expect(allowed).toContain(nodes.join(' '))
        }
      }
    },
  )

  it('under DRBD 8, a VM is placed on a node with a replica, even if its volume locality is set to Ignored', () => {
    for (const nodes of ['a:8 b:8 c:8', 'a:9 b:9 c:9']) {
      const { state } = sceneOf(nodes)
      const newVolumes = [volumeDemand({ replicas: 2 })]
      const demand = vmDemand({ newVolumes, volumeLocality: 'Ignored' })
      const subject = { name: 'vm', uid: 'vm' }
      const { node, volumes } = placeVm(state, subject, demand, ['disk'], { explain: false })
      const near = volumes[0]!.map((place) => place.node)
      if (nodes.includes('8')) expect(near).toContain(node)
      else expect(node).not.toBe('')
    }
  })
})

import type { PeerState } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { nextReport } from '../../../testing/operations/agents.ts'
import { prepareCluster } from '../../../testing/operations/index.ts'

const APART = {
  connection: 'StandAlone',
  role: 'Unknown',
  disk: 'DUnknown',
  replication: 'Off',
  outOfSyncBytes: 20_480,
}

it.each<[string, Partial<PeerState>, string | undefined]>([
  ['an up-to-date primary', { role: 'Primary', disk: 'UpToDate' }, undefined],
  ['an up-to-date secondary', { role: 'Secondary', disk: 'UpToDate' }, undefined],
  ['a diskless primary', { role: 'Primary', disk: 'Diskless' }, undefined],
  ['a diskless secondary', { role: 'Secondary', disk: 'Diskless' }, 'True'],
  ['an unreachable node', { ...APART, connection: 'Connecting' }, 'True'],
])('judges two disconnected replicas with marked blocks beside %s', async (_, third, expected) => {
  const { run, state } = await prepareCluster({ layout: 'three nodes', prepare: [] })

  for (const node of ['a', 'b']) {
    const observed = nextReport(state, node)
    const replica = observed.replicas[0]!
    const peers = replica.replication!.peers.map((peer) =>
      peer.node === 'c' ? { ...peer, ...third } : { ...peer, ...APART },
    )
    const replicas = [{ ...replica, replication: { ...replica.replication!, quorum: true, peers } }]
    run('RecordObserved', node, { node, observed: { ...observed, replicas } })
  }

  const { conditions } = state.volumes.get('v')!.status
  expect(conditions.find(({ type }) => type === 'SplitBrain')?.status).toBe(expected)
})

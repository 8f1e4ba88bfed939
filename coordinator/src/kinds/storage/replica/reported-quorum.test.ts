import type { Replica } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { prepareCluster } from '../../../testing/operations/index.ts'
import { supersedesByQuorum } from './reported-quorum.ts'

it.each([
  ['a majority of the earlier replicas', ['b', 'c', 'd'], true],
  ['only the replacement', ['b', 'd'], false],
])(
  'judges a node that never heard of its replacement, given %s',
  async (_, partition, expected) => {
    const { script, state } = await prepareCluster({ layout: 'three replicas' })
    await script('volume move v --from a --to d', 'node offline a')
    const volume = state.volumes.get('v')!
    const replicas = volume.status.replicas.map((replica): Replica => {
      const quorum = partition.includes(replica.node)
      const known = replica.node === 'a' ? ['b', 'c'] : ['a', 'b', 'c', 'd']
      const data = { role: 'Secondary', disk: 'UpToDate' }
      const peers = known
        .filter((node) => node !== replica.node)
        .map((node) => ({
          ...data,
          node,
          connection: quorum && partition.includes(node) ? 'Connected' : 'Connecting',
          replication: 'Established',
          outOfSyncBytes: 0,
        }))
      return { ...replica, replication: { ...data, peers, quorum, suspended: [] } }
    })
    const on = (name: string): Replica => replicas.find(({ node }) => node === name)!
    const healing = { ...volume, status: { ...volume.status, replicas } }
    expect(supersedesByQuorum(state, healing, on('b'), on('a'))).toBe(expected)
  },
)

it.each([
  ['only the tiebreaker', ['c'], false],
  ['the other replica', ['b', 'c'], true],
])('judges a lost primary that was last connected to %s', async (_, lastPeers, expected) => {
  const { script, state } = await prepareCluster({})
  await script('volume move v --from b --to d', 'node offline a')
  const volume = state.volumes.get('v')!
  const dataOn = (node: string) => ({
    role: node === 'a' ? 'Primary' : 'Secondary',
    disk: node === 'c' ? 'Diskless' : 'UpToDate',
  })
  const replicas = volume.status.replicas.map((replica): Replica => {
    const connected = replica.node === 'a' ? lastPeers : ['b', 'c', 'd']
    const known = replica.node === 'a' ? ['b', 'c'] : ['a', 'b', 'c', 'd']
    const peers = known
      .filter((node) => node !== replica.node)
      .map((node) => ({
        ...dataOn(node),
        node,
        connection: connected.includes(node) ? 'Connected' : 'Connecting',
        replication: 'Established',
        outOfSyncBytes: 0,
      }))
    const replication = { ...dataOn(replica.node), peers, quorum: true, suspended: [] }
    return { ...replica, replication }
  })
  const on = (name: string): Replica => replicas.find(({ node }) => node === name)!
  const moving = { ...volume, status: { ...volume.status, replicas } }
  expect(supersedesByQuorum(state, moving, on('b'), on('a'))).toBe(expected)
})

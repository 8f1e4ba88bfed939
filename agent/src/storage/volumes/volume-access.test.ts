import type { DesiredState, ObservedReplica } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { findDisconnectedVolume, volumeAccessByName } from './volume-access.ts'

const peers = [{ node: 'n2' }, { node: 'n3' }]
const linked = (node: string) => ({ node, connection: 'Connected', replication: 'Established' })

it.each([
  ['is not replicated', undefined, undefined, 'Given'],
  ['is not up', { peers, quorum: true }, undefined, 'Unknown'],
  ['has quorum', { peers, quorum: true }, { quorum: true, peers: [linked('n2')] }, 'Given'],
  ['has lost quorum', { peers, quorum: true }, { quorum: false, peers: [] }, 'Refused'],
  [
    'has quorum off and lacks a peer',
    { peers },
    { quorum: true, peers: [linked('n2')] },
    'Unknown',
  ],
  ['has quorum off and all peers', { peers }, { peers: [linked('n2'), linked('n3')] }, 'Given'],
])(
  'decides from quorum and peer connections whether this node may use a volume that %s',
  (_, wanted, seen, peerVerdict) => {
    const replica = { volume: 'root', volumeUid: 'a', intent: 'Present', replication: wanted }
    const observed = new Map([['a', { replication: seen } as unknown as ObservedReplica]])
    const standings = volumeAccessByName(
      { replicas: [replica] } as unknown as DesiredState,
      observed,
    )

    expect(standings.get('root')?.peerVerdict).toBe(peerVerdict)
  },
)

it('findDisconnectedVolume returns a DRBD volume that is not connected to the given node, and ignores unreplicated volumes', async () => {
  const replicas = [{ volume: 'local' }, { volume: 'root', volumeUid: 'a', replication: { peers } }]
  const seen = [linked('n2'), { ...linked('n3'), connection: 'Connecting' }]
  const driver = { read: async () => ({ peers: seen }) as never }
  const apart = (volumes: readonly string[], node: string) =>
    findDisconnectedVolume({ replicas } as unknown as DesiredState, driver, volumes, node)

  expect(await apart(['local', 'root'], 'n3')).toBe('root')
  expect(await apart(['local', 'root'], 'n2')).toBeUndefined()
  expect(await apart(['local'], 'n3')).toBeUndefined()
})

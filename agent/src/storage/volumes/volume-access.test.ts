import type { DesiredState, ObservedReplica } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { describeDisconnectedVolume, volumeAccessByName } from './volume-access.ts'

const peers = [{ node: 'n2' }, { node: 'n3' }]
const linked = (node: string) => ({ node, connection: 'Connected', replication: 'Established' })

it.each([
  ['is not replicated', undefined, undefined, 'Given'],
  ['is not up', { peers, quorum: true }, undefined, 'Unknown'],
  ['has quorum', { peers, quorum: true }, { quorum: true, peers: [linked('n2')] }, 'Given'],
  ['has lost quorum', { peers, quorum: true }, { quorum: false, peers: [] }, 'Refused'],
  ['needs no quorum', { peers }, { quorum: false, peers: [] }, 'Given'],
])(
  'decides from quorum whether this node may use a volume that %s',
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

/** Checks a migration of "root" from a node with `role`, which has connections to `connected`. */
function checkMigration(role: string, target: string, connected: readonly string[]) {
  const members = [
    { node: 'n2', role: 'Diskful' },
    { node: 'n3', role: 'Diskful' },
    { node: 'n4', role: 'Diskless' },
  ]

  const root = { volume: 'root', volumeUid: 'a', role, replication: { peers: members } }
  const desired = { replicas: [{ volume: 'local' }, root] } as unknown as DesiredState
  const driver = { read: async () => ({ peers: connected.map(linked) }) as never }
  return describeDisconnectedVolume(desired, driver, ['local', 'root'], target)
}

it.each([
  ['Diskful', 'n2'],
  ['Diskful', 'n4'],
  ['Diskless', 'n2'],
])('a live migration from a %s node to %s needs their direct connection', async (role, target) => {
  expect(await checkMigration(role, target, [target])).toBeUndefined()
  expect(await checkMigration(role, target, ['n3'])).toBe(
    `volume root is not connected to ${target}, or not primary there`,
  )
})

it.each(['Diskless', 'TieBreaker'])(
  'a live migration from a %s node to a diskless node needs a connection to every replica',
  async (role) => {
    expect(await checkMigration(role, 'n4', ['n2', 'n3'])).toBeUndefined()
    expect(await checkMigration(role, 'n4', ['n2'])).toBe(
      'volume root is not connected to its replica on n3',
    )
  },
)

it('counts a retired replica as replaced, even while it is still Primary', () => {
  const replication = { peers, parked: true }
  const replica = {
    volume: 'root',
    volumeUid: 'a',
    intent: 'Present',
    role: 'Diskful',
    drbdNodeId: 0,
  }

  const desired = { replicas: [{ ...replica, replication }] } as unknown as DesiredState
  const observed = new Map([['a', { replication: { role: 'Primary' } } as ObservedReplica]])

  expect(volumeAccessByName(desired, observed).get('root')).toMatchObject({
    isUsable: false,
    isReplaced: true,
  })
})

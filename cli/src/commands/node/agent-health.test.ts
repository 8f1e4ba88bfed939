import { Node, NodePhase, ReplicaPhase } from '@keelson/shared/api'
import { describe, expect, it } from 'vitest'
import type { Client } from '../../client/index.ts'
import { replicatedVolume, sampleReplica, sampleVolume } from '../../testing/index.ts'
import { readyVolumes, watchHealth } from './agent-health.ts'

/** A coordinator that knows one host and these volumes, and hears from it with every question. */
function clientOf(volumes: () => unknown[]): Client {
  let heardAt = 0
  const node = () =>
    Node.fromPartial({
      status: { phase: NodePhase.NODE_PHASE_ONLINE, lastSeenAt: new Date(++heardAt) },
    })

  const call = async ({ path }: { path: string }) =>
    path.endsWith('GetNode') ? { node: node() } : { volumes: volumes(), nextPageToken: '' }

  return { call } as unknown as Client
}

describe('a node whose agent was restarted', () => {
  const peer = (state: object) => replicatedVolume({ n1: { peers: { n2: state } } })
  const { REPLICA_PHASE_DELETING } = ReplicaPhase

  const without = (...nodes: string[]) => {
    const volume = replicatedVolume({ n1: { peers: { n3: { connection: '' } } } })
    for (const replica of volume.status!.replicas) {
      if (nodes.includes(replica.node)) replica.phase = REPLICA_PHASE_DELETING
    }

    return volume
  }

  const failed = sampleReplica('n1', { phase: ReplicaPhase.REPLICA_PHASE_FAILED })
  const cases: [what: string, before: object, after: object, problem: string][] = [
    ['is healthy if its volumes are unchanged', replicatedVolume(), replicatedVolume(), ''],
    [
      'is unhealthy until its DRBD peer reconnects',
      replicatedVolume(),
      peer({ connection: 'Connecting' }),
      '1 of 1 volumes are not ready: data',
    ],
    [
      'is unhealthy during a resync',
      replicatedVolume(),
      peer({ replication: 'SyncTarget', outOfSyncBytes: 2n ** 30n }),
      '1 of 1 volumes are not ready: data, 1GiB to copy',
    ],
    [
      'is healthy if the peer was already disconnected',
      peer({ connection: 'Connecting' }),
      peer({ connection: '' }),
      '',
    ],
    [
      'is unhealthy if its replica failed',
      sampleVolume(),
      sampleVolume('data', { status: { replicas: [failed] } }),
      '1 of 1 volumes are not ready: data',
    ],
    [
      'is healthy while a volume is being deleted',
      replicatedVolume(),
      without('n1', 'n2', 'n3'),
      '',
    ],
    ['is healthy while its replica is removed', replicatedVolume(), without('n1'), ''],
    ['is healthy while a peer replica is removed', replicatedVolume(), without('n3'), ''],
  ]

  it.each(cases)('%s', async (_, before, after, problem) => {
    let volume = before
    const client = clientOf(() => [volume])
    const look = watchHealth(client, 'n1', await readyVolumes(client, 'n1'))
    volume = after

    const problems = [await look(), await look(), await look()].map((health) => health.problem)
    expect(problems).toEqual(['the agent is not connected', 'the agent is not connected', problem])
  })

  it('counts as healthy even if one of its volumes was deleted during the restart', async () => {
    const volumes = [sampleVolume('data'), sampleVolume('log')]
    const client = clientOf(() => volumes)
    const look = watchHealth(client, 'n1', await readyVolumes(client, 'n1'))
    volumes.pop()

    const problems = [await look(), await look(), await look()].map((health) => health.problem)
    expect(problems.at(-1)).toBe('')
  })
})

import { RACK_LABEL } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { deriveDesiredState } from '../../../nodes/dispatch/index.ts'
import {
  checkInvariants,
  dataReplicas,
  RECORD_SCHEMAS,
  withSourceBack,
} from '../../../state/index.ts'
import { keepsDataAndNotifiesNodes } from '../../../testing/operations/checks.ts'
import {
  loadCluster,
  type ModelCluster,
  prepareCluster,
  REMOTE_ACCESS,
} from '../../../testing/operations/index.ts'
import {
  desiredOn,
  report,
  statusOf,
  takeOffline,
} from '../../../testing/operations/replica-reports.ts'

/** The target d is complete, and the move waits for a detach from a. */
const COPIED = ['volume attach v --node a', 'volume move v --from a --to d']

function dataNodes({ state }: ModelCluster): string[] {
  return dataReplicas(state.volumes.get('v')!)
    .map(({ node }) => node)
    .sort()
}

it('refuses to cancel a move whose target is the last reachable replica', async () => {
  const { script } = await prepareCluster({
    prepare: [...COPIED, 'node offline a', 'node offline b'],
  })

  await expect(script('operation cancel volume/v')).rejects.toThrow(
    'needs its replica on d: the replica on b is offline',
  )
})

it("a move fails and keeps its source replica if the node of the volume's other replica is deleted as lost", async () => {
  const cluster = await prepareCluster({
    prepare: [...COPIED, 'node offline b', 'volume detach v', 'node lose b'],
  })

  expect(dataNodes(cluster)).toEqual(['a', 'd'])
  expect([...cluster.state.operations.values()]).toMatchObject([
    { phase: 'Failed', message: expect.stringContaining('the one on a stays') },
  ])
})

it("refuses to remove a healthy replica until the volume's offline replica has been removed", async () => {
  const cluster = await prepareCluster({ layout: 'three replicas', prepare: ['node offline b'] })
  await expect(cluster.script('replica remove v --node a')).rejects.toThrow(
    'the replica on b is offline',
  )
  await cluster.script('replica remove v --node b')
  cluster.settle()
  await cluster.script('replica remove v --node a')
  expect(dataNodes(cluster)).toEqual(['c'])
})

it('rebuilds a volume to three replicas after two of its three nodes are deleted as lost', async () => {
  const cluster = await prepareCluster({
    layout: 'three replicas',
    prepare: ['node offline b', 'node offline c'],
  })

  await cluster.script('node lose b', 'node lose c --accept-data-loss')
  cluster.settle()
  expect(dataNodes(cluster)).toHaveLength(3)
})

it('tells a node that missed two rollbacks to delete its outdated replica', async () => {
  const cluster = await prepareCluster({ prepare: ['snapshot create s --volume v'] })
  const { script, settle, state, wait } = cluster
  const { uid } = state.volumes.get('v')!.meta
  await script('snapshot rollback s', 'node offline b')
  wait(60)
  await script('snapshot rollback s')
  settle()
  expect(state.runningOperations()).toEqual([])
  expect(deriveDesiredState(state, 'b').replicas).toMatchObject([
    { volumeUid: uid, intent: 'Absent' },
  ])
  await script('drbd b 9')
  settle()
  expect(deriveDesiredState(state, 'b').replicas).toEqual([])
})

it('refuses to delete a lost node without consent to data loss if a running rollback has no other source for its data', async () => {
  const { script, wait } = await prepareCluster({ prepare: ['snapshot create s --volume v'] })
  await script(
    'snapshot rollback s',
    'node offline a',
    'clock 61',
    'advance',
    'node offline b',
    'drbd a 9',
  )
  wait(61)
  await expect(script('node lose b')).rejects.toThrow('only node "b" has the newest data of v')
})

it.each([
  ['a user', ['replica add v --node d', 'node offline b', 'node lose b', 'heal']],
  ['healing', ['node offline b', 'node lose b', 'heal']],
])(
  'a volume that lost a node still returns to two replicas after a replica add started by %s is cancelled',
  async (_, lines) => {
    const cluster = await prepareCluster({})
    await cluster.script(...lines)

    // The new replica begins to sync, and then loses its connection.
    const target = dataNodes(cluster).find((node) => node !== 'a')!
    report(cluster, 'a', { filling: [target, 4096] })
    report(cluster, 'a', { without: target })
    await cluster.script('operation cancel volume/v')
    cluster.settle()
    expect(dataNodes(cluster)).toHaveLength(2)
  },
)

it('if the primary goes offline during a replica move, the volume can be attached on a node that has no replica', async () => {
  const cluster = await prepareCluster({ prepare: [...REMOTE_ACCESS, ...COPIED, 'node offline a'] })
  await cluster.script('volume attach v --node e')
  cluster.wait(61)
  expect(cluster.state.volumes.get('v')!.status).toMatchObject({
    phase: 'Ready',
    attachments: [{ node: 'e' }],
  })
})

it('a snapshot rollback succeeds after the replica of an offline primary has been automatically rebuilt elsewhere', async () => {
  const { script, settle, state, wait } = await prepareCluster({
    prepare: ['snapshot create s --volume v', 'volume attach v --node a', 'node offline a'],
  })

  wait(61)
  await script('snapshot rollback s')
  settle()
  expect([...state.operations.values()].at(-1)).toMatchObject({
    kind: 'VolumeRollback',
    phase: 'Succeeded',
  })
})

it('moves one replica to another rack if an interrupted move has left its source and target in the same rack', async () => {
  const racks = Object.entries({ a: 'x', d: 'x', e: 'x', b: 'y', f: 'y', c: 'z' }).map(
    ([node, rack]) => `node label ${node} ${RACK_LABEL}=${rack}`,
  )

  const cluster = await prepareCluster({ prepare: [...racks, ...COPIED, 'node offline b'] })
  cluster.wait(60)
  expect(dataNodes(cluster)).toEqual(['a', 'f'])
  expect(cluster.state.volumes.get('v')!.status.crowdedNodes).toBeUndefined()
})

it('the refusal to delete a lost node also names a volume that is being restored from a snapshot held only by that node', async () => {
  const { script } = await prepareCluster({
    layout: 'unreplicated',
    prepare: ['snapshot create s --volume v'],
  })

  await script('snapshot restore s --volume copy --replicas 2', 'node offline a')
  await expect(script('node lose a')).rejects.toThrow('newest data of copy, v')
})

it.each([
  [
    'the source of a cancelled move rejoins',
    'DRBD 8.4',
    ['volume move v --from a --to d', 'operation cancel volume/v'],
  ],
  [
    'a node is lost during a snapshot restore',
    'two replicas',
    ['snapshot restore s --volume copy', 'node offline a', 'node lose a'],
  ],
] as const)(
  'sends the new desired state to the nodes of the other replicas when %s',
  async (_, layout, commands) => {
    const { save } = await prepareCluster({ layout, prepare: ['snapshot create s --volume v'] })
    const { script, settle, state } = loadCluster(save(), keepsDataAndNotifiesNodes)
    await script(...commands)
    settle()
    expect(state.runningOperations()).toEqual([])
    expect(state.volumes.get('v')!.status.discardingNode).toBeUndefined()
  },
)

describe('a move on DRBD 8.4 whose source is stored as an ordinary replica', () => {
  /** Schema 26 is written that way for coordinators of 0.5.0, and 27 was at first. */
  async function storedIn(form: number, ...prepare: string[]) {
    const cluster = await prepareCluster({ layout: 'DRBD 8.4', prepare })
    await cluster.script('volume move v --from a --to d')

    const { state } = cluster
    const moving = state.volumes.get('v')!
    const written = form === 26 ? moving : withSourceBack(moving)
    const text = RECORD_SCHEMAS.encode({ kind: 'volume', value: written }, form)
    const value = RECORD_SCHEMAS.decode('volume', 'v', text)
    expect(text).not.toMatch(/Deleting|retiredNodes/)

    state.apply([{ kind: 'volume', id: 'v', value }], state.revision)
    return cluster
  }

  const nodesOf = (cluster: ModelCluster): string[] =>
    statusOf(cluster)
      .replicas.map(({ node, phase }) => `${node} ${phase}`)
      .sort()

  describe.each([26, 27])('in schema %i', (form) => {
    it.each([[[]], [['volume attach v --node b']]])('finishes after %j', async (prepare) => {
      const cluster = await storedIn(form, ...prepare)
      expect(checkInvariants(cluster.state)).toEqual([])
      expect(desiredOn(cluster, 'a')).toMatchObject({
        intent: 'Present',
        replication: { parked: true },
      })
      expect(desiredOn(cluster, 'b')!.replication!.peers).toMatchObject([{ node: 'd' }])

      cluster.settle()
      expect(cluster.state.runningOperations()).toEqual([])
      expect(nodesOf(cluster)).toEqual(['b Ready', 'd Ready'])
    })

    it('can be cancelled', async () => {
      const cluster = await storedIn(form)
      report(cluster, 'b', { without: 'd' })

      await cluster.script('observed d volume/v=Ready,syncing=b:1MiB')
      await cluster.script('operation cancel volume/v')
      cluster.settle()
      expect(nodesOf(cluster)).toEqual(['a Ready', 'b Ready'])
    })
  })
})

it('names the cause and a remedy if a sole copy or its peer cannot move', async () => {
  const cluster = await prepareCluster({ prepare: ['volume attach v --node a'] })
  const move = (fromNode: string) =>
    cluster.attempt('MoveReplica', { volume: 'v', fromNode, toNode: 'd', toPool: '' })

  takeOffline(cluster, 'b')
  report(cluster, 'aa', { without: 'b' })
  expect(move('a')?.details).toEqual([
    'a is the sole copy, and must stay until another replica is in sync',
    'bring b back, or first replace its replica: keelson volume replica migrate v --node b',
  ])

  takeOffline(cluster, 'a')
  await cluster.script('drbd b 9')
  report(cluster, 'b', { without: 'a' })
  expect(move('b')?.details).toEqual([
    'a may have writes that b lacks, because it is the sole copy',
    'bring a back, or discard those writes: keelson volume attach v --node b --force',
  ])
})

it('refuses to attach a volume on the source node of a move until the move has deleted the snapshots there', async () => {
  const cluster = await prepareCluster({
    prepare: [...REMOTE_ACCESS, 'snapshot create s --volume v'],
  })

  await cluster.script('volume move v --from a --to d')

  const status = () => cluster.state.volumes.get('v')!.status
  report(cluster, 'dbdbd')
  await cluster.script('observed a volume/v=Absent')

  expect(status().replicas.map(({ node }) => node)).not.toContain('a')
  expect(status().move).toBeDefined()
  await expect(cluster.script('volume attach v --node a')).rejects.toThrow('still being removed')
  cluster.settle()
  await cluster.script('volume attach v --node a')
})

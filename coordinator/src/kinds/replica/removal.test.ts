import { expect, it } from 'vitest'
import { deriveDesiredState } from '../../dispatch/index.ts'
import { type ModelCluster, prepareCluster } from '../../testing/operations/index.ts'
import { copiesOf } from './stable.ts'

/** The target d is complete, and the move waits for a detach from a. */
const COPIED = ['volume attach v --node a', 'volume move v --from a --to d']

function dataNodes({ state }: ModelCluster): string[] {
  return copiesOf(state.volumes.get('v')!)
    .map(({ node }) => node)
    .sort()
}

it('refuses to cancel a move whose target is the last reachable replica', async () => {
  const { script } = await prepareCluster({
    prepare: [...COPIED, 'node offline a', 'node offline b'],
  })
  await expect(script('operation cancel volume/v')).rejects.toThrow(
    'needs its replica on d: no other is healthy',
  )
})

it('keeps the source of a move when the other replica is deleted as lost', async () => {
  const cluster = await prepareCluster({
    prepare: [...COPIED, 'node offline b', 'volume detach v', 'node lose b'],
  })
  expect(dataNodes(cluster)).toEqual(['a', 'd'])
  expect([...cluster.state.operations.values()]).toMatchObject([
    { phase: 'Failed', message: expect.stringContaining('the one on a stays') },
  ])
})

it('removes an offline replica before a healthy one', async () => {
  const cluster = await prepareCluster({ layout: 'three replicas', prepare: ['node offline b'] })
  await expect(cluster.script('replica remove v --node a')).rejects.toThrow(
    'the replica on b is offline',
  )
  await cluster.script('replica remove v --node b', 'replica remove v --node a')
  expect(dataNodes(cluster)).toEqual(['c'])
})

it('restores the full replica count after two of three are deleted as lost', async () => {
  const cluster = await prepareCluster({
    layout: 'three replicas',
    prepare: ['node offline b', 'node offline c'],
  })
  await cluster.script('node lose b', 'node lose c')
  cluster.settle()
  expect(dataNodes(cluster)).toHaveLength(3)
})

it('has a node that missed two rollbacks delete the content that it still has', async () => {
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

import type { OperationWait } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { stalledOperationFindings } from '../telemetry/findings/operations.ts'
import { type ModelCluster, prepareCluster } from '../testing/operations/index.ts'

const MOVE = 'volume move v --from a --to d'

function waitOf({ state }: ModelCluster): OperationWait | undefined {
  return state.runningOperations()[0]?.waiting
}

function stalledSubjects({ state }: ModelCluster): string[] {
  return stalledOperationFindings(state).flatMap(({ cases }) => cases.map(({ subject }) => subject))
}

it('an operation that waits for an offline node names that node immediately, and is later reported as stalled until it ends', async () => {
  const cluster = await prepareCluster({})
  await cluster.script(MOVE, 'node offline b')
  cluster.settle()
  expect(waitOf(cluster)).toEqual({
    reason: 'node b, which is offline',
    node: 'b',
    since: cluster.state.nodes.get('b')!.status.offlineSince,
    remedy: expect.stringMatching(
      /^bring b back, or wait: it counts as lost after \d+ min offline$/,
    ),
    stalled: false,
  })
  cluster.wait(2)
  expect(stalledSubjects(cluster)).toEqual(['volume/v'])
  expect(waitOf(cluster)?.remedy).not.toContain('cancel')
  cluster.wait(60)
  expect(stalledSubjects(cluster)).toEqual([])
  expect([...cluster.state.operations.values()].filter(({ waiting }) => waiting)).toEqual([])
})

it('a replica move whose sync makes no progress is marked as stalled, with the suggestion to cancel it', async () => {
  const cluster = await prepareCluster({})
  await cluster.script(MOVE, 'clock 1', 'advance', 'clock 20', 'advance')
  expect(waitOf(cluster)).toMatchObject({
    reason: 'the replica on d to sync',
    stalled: true,
    remedy: expect.stringContaining('keelson operation cancel op-'),
  })
  await cluster.script('observed d volume/v=Ready,syncing=a:512MiB', 'advance')
  expect(waitOf(cluster)).toMatchObject({ stalled: false, remedy: '' })
})

it('with automatic healing disabled, a snapshot rollback waits for an offline node until the node is confirmed powered off', async () => {
  const cluster = await prepareCluster({
    prepare: ['settings heal=false', 'snapshot create s --volume v'],
  })

  await cluster.script('snapshot rollback s', 'node offline b')
  cluster.wait(600)
  expect(waitOf(cluster)?.remedy).toContain('keelson node delete b --lost')
  await cluster.script('node confirm-off b')
  cluster.settle()
  expect(cluster.state.volumes.get('v')!.status.phase).toBe('Ready')
})

it("if only a node's agent is down, a replica move keeps waiting and advises starting the agent or powering the node off", async () => {
  const cluster = await prepareCluster({ prepare: ['volume attach v --node a', MOVE] })
  await cluster.script('node offline b', 'volume refresh v', 'clock 600', 'advance', 'heal')
  expect(waitOf(cluster)?.remedy).toBe('start the agent on b, or power the node off')
})

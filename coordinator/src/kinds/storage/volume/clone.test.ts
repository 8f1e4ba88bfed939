import { expect, it } from 'vitest'
import { nextReport } from '../../../testing/operations/agents.ts'
import { prepareCluster } from '../../../testing/operations/index.ts'

it('finishes a clone whose snapshot failed on a node just before the node was lost', async () => {
  const cluster = await prepareCluster({})
  const { run, script, state } = cluster
  await script('volume clone v --to clone')

  const phase = (): string | undefined => [...state.snapshots.values()][0]?.status.phase
  for (const _ of cluster.steps()) {
    if (phase() === 'Ready') break
  }

  const report = nextReport(state, 'b')
  const snapshots = report.snapshots.map((one) => ({ ...one, phase: 'Failed' as const }))
  run('RecordObserved', 'b', { node: 'b', observed: { ...report, replicas: [], snapshots } })
  expect(phase()).toBe('Failed')
  await script('node offline b')
  cluster.wait(60)
  expect(state.runningOperations()).toEqual([])
  expect(state.volumes.get('clone')!.status.phase).toBe('Ready')
})

it("a clone's operation reports which offline node is holding up the snapshot of the source volume", async () => {
  // With a free node, healing would interrupt the snapshot.
  const prepare = ['replica add v --node c']
  const { run, script, state, wait } = await prepareCluster({ layout: 'three nodes', prepare })
  run('UpdateReplicationSettings', '', { settings: { healAfterMs: 60_000 } })
  await script('volume clone v --to clone', 'node offline b')
  wait(2)
  expect(state.runningOperation('VolumeClone', 'volume/clone')?.waiting?.node).toBe('b')
})

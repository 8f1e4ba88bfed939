/** Which node writes a state backup to a directory target, and what happens if it fails. */
import { STATE_RELAY_CAPABILITY } from '@keelson/shared/node-items'
import { expect, it } from 'vitest'
import { stateRelayJob } from '../../coordinator/src/kinds/index.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'

const STATE = { name: 'state' }

/** Starts a run. Its job stays Pending, because test agents do not poll for files. */
async function startRun(capabilities = [STATE_RELAY_CAPABILITY]): Promise<BackupCluster> {
  const cluster = await startBackupCluster(undefined, 1, capabilities)
  const spec = {
    action: 'SCHEDULE_ACTION_CLUSTER_BACKUP',
    cron: '@yearly',
    target: 'nas',
    keepLast: 1,
  }

  cluster.store.faults.set('Relay', 'Hang')
  await cluster.call('CreateSchedule', { ...STATE, spec })
  await cluster.run('RunSchedule', STATE)
  await cluster.wait(2)
  return cluster
}

async function expectFailure(cluster: BackupCluster, message: string): Promise<void> {
  await expect
    .poll(async () => {
      await cluster.wait(1)
      return cluster.state.table('schedule').get('state')!.progress?.tasks[0]?.error
    })
    .toContain(message)
}

it('explains that no agent can write the backup', async () => {
  await using cluster = await startRun([])
  await expectFailure(cluster, 'upgrade its agent')
})

it.each([
  ['has lost the share', 'Unreachable'],
  ['is offline', 'the node is offline'],
])('is retried on another node if its node %s', async (what, message) => {
  await using cluster = await startRun()
  expect(stateRelayJob(cluster.state)?.node).toBe('n0')

  if (what === 'is offline') {
    cluster.agents[0]!.disconnect()
    await cluster.wait(8)
  } else {
    cluster.store.mounts.set('n0', 'Missing')
    cluster.store.faults.clear()
  }

  await expectFailure(cluster, `on n0: ${message}`)
  cluster.store.faults.set('Relay', 'Hang')
  await cluster.wait(15)
  expect(stateRelayJob(cluster.state)).toMatchObject({ node: 'n1', phase: 'Pending' })
})

it('gets a new job from a new leader, and ends it when the schedule is deleted', async () => {
  await using cluster = await startRun()
  const { uid } = stateRelayJob(cluster.state)!
  await cluster.failOver()
  await cluster.wait(15)
  expect(stateRelayJob(cluster.state)).toMatchObject({ uid: expect.not.stringMatching(uid) })

  await cluster.run('DeleteSchedule', STATE)
  await expect
    .poll(async () => {
      await cluster.wait(2)
      return cluster.state.table('dataBackupJob').sortedIds()
    })
    .toEqual([])
})

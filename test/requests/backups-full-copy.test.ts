/** Backups in pools whose snapshots are full copies: thick LVM, and files without reflinks. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { REMOTE_CLASS, vm } from './examples.ts'

const VOLUME = { sizeBytes: 2 ** 20, replicas: 2 }
const VM_BACKUP = { name: 'a', virtualMachine: 'web' }
let cluster: BackupCluster

beforeEach(async () => {
  cluster = await startBackupCluster()
  for (const agent of cluster.agents) agent.setPools({ reflink: false })
  await cluster.call('CreateVolume', { name: 'data', spec: VOLUME })
})

afterEach(async () => {
  await cluster[Symbol.asyncDispose]()
  expect(cluster.problems).toEqual([])
})

async function attach({ hasReplica = true } = {}): Promise<string> {
  const { replicas } = cluster.state.volumes.get('data')!.status
  const { node } = cluster.agents.find(
    (agent) => replicas.some((one) => one.node === agent.node) === hasReplica,
  )!

  await cluster.call('AttachVolume', { volume: 'data', node })
  return node
}

async function createVm(...names: string[]): Promise<void> {
  const disks = names.map((name) => ({ name, newVolume: { spec: VOLUME } }))
  await cluster.run('CreateVirtualMachine', vm('web', { disks }))
}

it('backs up an attached volume from its primary node, which does not have to suspend writes', async () => {
  const node = await attach()
  await cluster.backUp('a')
  expect(cluster.status('a')).toMatchObject({ phase: 'Ready', disks: [{ node }] })
  expect([...cluster.state.snapshots.values()].map(({ status }) => status.moment)).toEqual([
    undefined,
  ])
})

it('backs up a running VM with one replicated disk', async () => {
  await createVm('root')
  await cluster.run('CreateBackup', VM_BACKUP)
  expect(cluster.status('a')?.phase).toBe('Ready')
})

it('does not delay a failover when the primary is lost during the copy', async () => {
  const node = await attach()
  const agent = cluster.agents.find((one) => one.node === node)!
  agent.setPools({ isSlow: true })
  await cluster.backUp('a')
  agent.disconnect()
  await cluster.wait(20)
  expect(cluster.status('a')).toMatchObject({
    phase: 'Failed',
    message: expect.stringContaining('offline'),
  })

  const other = cluster.state.volumes
    .get('data')!
    .status.replicas.find((one) => one.node !== node)!.node

  await cluster.call('AttachVolume', { volume: 'data', node: other, force: true })
})

it('refuses to back up a volume that is attached on a node without a replica', async () => {
  await cluster.call('CreateStorageClass', REMOTE_CLASS)
  await cluster.call('MigrateVolume', { volume: 'data', storageClass: 'remote' })
  await attach({ hasReplica: false })
  await expect(cluster.backUp('a')).rejects.toThrow(/full copies.*use it on a node with a replica/)
})

it('refuses to back up a running VM with several disks, and suggests two alternatives', async () => {
  await createVm('root', 'logs')
  await expect(cluster.run('CreateBackup', VM_BACKUP)).rejects.toThrow(
    /2 disks \(root, logs\).*full copies.*stop the VM, back up its volumes one by one/,
  )
  await cluster.backUp('b', { volume: 'web-logs' })
  await cluster.run('UpdateVirtualMachine', { name: 'web', runPolicy: 'RUN_POLICY_HALTED' })
  await cluster.run('CreateBackup', VM_BACKUP)
  expect([cluster.status('a')?.phase, cluster.status('b')?.phase]).toEqual(['Ready', 'Ready'])
})

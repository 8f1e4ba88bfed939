/** A client that got no response repeats its request, which must not destroy newer writes. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { vm } from './examples.ts'

const VOLUME = { sizeBytes: 2 ** 20, replicas: 2 }
let cluster: BackupCluster

const contentUid = (): string | undefined => cluster.state.volumes.get('data')!.status.contentUid

beforeEach(async () => {
  cluster = await startBackupCluster()
  await cluster.call('CreateVolume', { name: 'data', spec: VOLUME })
})

afterEach(async () => {
  await cluster[Symbol.asyncDispose]()
  expect(cluster.problems).toEqual([])
})

describe.each([
  ['RollbackSnapshot', 'CreateSnapshot', 'RUN_POLICY_HALTED'],
  ['RollbackVirtualMachine', 'CreateVmSnapshot', 'RUN_POLICY_ALWAYS'],
])('%s', (method, createMethod, runPolicy) => {
  async function rollBack(requestId: string, snapshot = 'monday'): Promise<string> {
    const response = await cluster.submit(method, {
      name: 'web',
      snapshot,
      restart: true,
      requestId,
    })

    return (response as { operation: string }).operation
  }

  beforeEach(async () => {
    const disks = [{ name: 'root', volume: 'data' }]
    await cluster.run('CreateVirtualMachine', vm('web', { disks, runPolicy }))

    for (const name of ['monday', 'tuesday']) {
      await cluster.run(createMethod, { name, volume: 'data', virtualMachine: 'web' })
    }
  })

  it('runs once per request ID, also after a later rollback and a leader change', async () => {
    const operation = await rollBack('a')
    expect(await rollBack('a')).toBe(operation)
    await cluster.wait(6)

    const first = contentUid()
    await rollBack('b')
    await cluster.wait(6)

    const second = contentUid()
    expect(second).not.toBe(first)
    await cluster.restart(await cluster.records())
    await cluster.connect()
    cluster.term().dispatcher.holdersOf = async () => ['mounted at /mnt']
    expect(await rollBack('a')).toBe(operation)
    await cluster.wait(6)
    expect(contentUid()).toBe(second)
  })

  it('refuses a request ID that is malformed or reused for another snapshot, and a new ID during a running rollback', async () => {
    await expect(rollBack('a b')).rejects.toThrow('request_id: use up to 63')
    await rollBack('a')
    await expect(rollBack('a', 'tuesday')).rejects.toThrow('another snapshot')
    await expect(rollBack('b')).rejects.toThrow(/is rolling back|is being rolled back/)
  })
})

it('a repeated restore leaves the restored volume as it is', async () => {
  await cluster.run('CreateSnapshot', { name: 'monday', volume: 'data' })
  await cluster.backUp('a')

  const fromSnapshot = { snapshot: 'monday', volume: 'one' }
  const fromBackup = { backup: 'a', name: 'two' }
  await cluster.run('RestoreSnapshot', fromSnapshot)
  await cluster.run('RestoreBackup', fromBackup)

  const { revision } = cluster.state
  await expect(cluster.submit('RestoreSnapshot', fromSnapshot)).rejects.toMatchObject({
    code: 'ALREADY_EXISTS',
  })
  await expect(cluster.submit('RestoreBackup', fromBackup)).rejects.toMatchObject({
    code: 'ALREADY_EXISTS',
  })
  expect(cluster.state.revision).toBe(revision)
})

/** Restoring a backup over its VM, in a whole coordinator. */
import { contentUidOf, type Operation, type VirtualMachine } from '@keelson/shared/model'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 20, replicas: 2 }
const RESTORE = { name: 'web', backup: 'monday', restart: true }
const VOLUMES = ['shop/web-root', 'shop/web-log']
let cluster: BackupCluster

const web = (): VirtualMachine => cluster.state.virtualMachines.get('shop/web')!
const snapshots = (): readonly string[] => cluster.state.table('vmSnapshot').sortedIds()
const contents = (): string[] => VOLUMES.map((id) => contentUidOf(cluster.state.volumes.get(id)!))
const written = (): string[] =>
  cluster.store.log.flatMap(({ task }) => (task.type === 'Restore' ? task.volumeUid : []))

function request(changes: object = {}, tenant = 'shop'): Promise<unknown> {
  return cluster.call('RollbackVirtualMachine', { ...RESTORE, ...changes }, tenant)
}

async function restore(changes?: object): Promise<() => Operation> {
  const { operation } = (await request(changes)) as { operation: string }
  await cluster.wait(25)
  return () => cluster.state.operations.get(operation)!
}

beforeEach(async () => {
  cluster = await startBackupCluster(undefined, 1, ['volumeCopy'])

  for (const name of ['shop', 'bank']) {
    await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  }

  const disks = ['root', 'log'].map((name) => ({ name, newVolume: { spec: SIZE } }))
  await cluster.run('CreateVirtualMachine', vm('web', { disks }), 'shop')
  await cluster.wait(11)
  await cluster.run('CreateBackup', { name: 'monday', virtualMachine: 'web' }, 'shop')
})

afterEach(async () => {
  await using ended = cluster
  expect(ended.state.table('dataBackupRestore').sortedIds()).toEqual([])
  expect(ended.problems).toEqual([])
})

it('an in-place restore does what its dry run announced, runs once per request ID, and can be undone and repeated', async () => {
  const { spec } = web()
  expect(await request({ dryRun: true })).toMatchObject({
    overwrittenVolumes: ['web-root', 'web-log'],
    virtualMachine: { status: { rollback: { snapshot: 'web-before-restore' } } },
  })
  expect(web().spec).toEqual(spec)

  const operation = await restore({ requestId: 'once' })
  await restore({ requestId: 'once' })
  expect(operation()).toMatchObject({
    phase: 'Succeeded',
    startedBy: expect.stringMatching(/^user\//),
  })
  expect(written().sort()).toEqual(contents().sort())
  expect(snapshots()).toEqual(['shop/web-before-restore'])
  expect(web()).toMatchObject({ spec, status: { phase: 'Running' } })

  const undo = await restore({ backup: '', snapshot: 'web-before-restore' })
  const again = await restore()
  expect([undo().phase, again().phase]).toEqual(['Succeeded', 'Succeeded'])
  expect(written().slice(2).sort()).toEqual(contents().sort())
  expect(snapshots()).toContain('shop/web-before-restore-2')
})

it.each(['fails', 'is cancelled'])(
  'rolls the VM back to its pre-restore snapshot if the restore %s',
  async (fate) => {
    const before = contents()
    cluster.store.faults.set('Restore', 'Hang')

    const operation = await restore()

    expect(web().status.phase).toBe('Stopped')

    for (const [method, fields] of Object.entries({
      UpdateVirtualMachine: { name: 'web', runPolicy: 'RUN_POLICY_ALWAYS' },
      DeleteVmSnapshot: { name: 'web-before-restore' },
      DeleteBackup: { name: 'monday' },
      ResizeVolume: { name: 'web-log', sizeBytes: 2 ** 23 },
    })) {
      await expect(cluster.call(method, fields, 'shop'), method).rejects.toMatchObject({
        code: 'FAILED_PRECONDITION',
      })
    }

    if (fate === 'fails') cluster.store.faults.set('Restore', 'Damaged')
    else await cluster.call('CancelOperation', { name: web().status.rollback!.restoreOperation })

    await cluster.wait(25)

    expect(operation().phase).toBe('Failed')
    expect(operation().message).toMatch(/was not restored.*rolled back to shop\/web-before-restore/)
    expect(contents().filter((uid) => before.includes(uid))).toEqual([])
    expect(web().status.phase).toBe('Running')
  },
)

describe('a failed restore that cannot be undone', () => {
  const start = (): Promise<unknown> =>
    cluster.run('UpdateVirtualMachine', { name: 'web', runPolicy: 'RUN_POLICY_ALWAYS' }, 'shop')

  const REFUSAL = {
    code: 'FAILED_PRECONDITION',
    reason: 'partly-restored',
    message: expect.stringContaining('a failed restore has partly overwritten its disk "root"'),
    details: [expect.stringMatching(/web-before-restore" has the previous data.*vm rollback/)],
  }

  beforeEach(async () => {
    cluster.store.faults.set('Restore', 'Hang')
    const operation = await restore()

    const { replicas } = cluster.state.volumes.get(VOLUMES[0]!)!.status
    const peer = replicas.find(({ node }) => node !== web().status.node)!
    const agent = cluster.agents.find(({ node }) => node === peer.node)!
    agent.disconnect()
    await cluster.wait(10)
    await cluster.call('CancelOperation', { name: web().status.rollback!.restoreOperation })
    await cluster.wait(620)
    expect(operation().message).toContain('may be partly overwritten')

    cluster.store.faults.delete('Restore')
    await cluster.connect([agent])
    await cluster.wait(15)
  })

  it('keeps the VM from running until the VM is rolled back, whatever other requests are made', async () => {
    await expect(start()).rejects.toMatchObject(REFUSAL)

    // The second attempt returns to its own snapshot, which has the partial data.
    cluster.store.faults.set('Restore', 'Hang')

    const second = await restore()
    await cluster.call('CancelOperation', { name: web().status.rollback!.restoreOperation })
    await cluster.wait(25)
    expect(second().message).toContain('rolled back to shop/web-before-restore-2')
    await expect(start()).rejects.toMatchObject(REFUSAL)

    // A manifest sets the run policy without asking for a start.
    const specPatch = { runPolicy: 'RUN_POLICY_ALWAYS' }
    await cluster.run(
      'UpdateVirtualMachine',
      { name: 'web', updateMask: 'runPolicy', specPatch },
      'shop',
    )
    await cluster.wait(11)
    expect(web().status.phase).toBe('Stopped')
    expect(web().status.conditions).toContainEqual(
      expect.objectContaining({ type: 'Held', reason: 'PartialRestore' }),
    )

    await restore({ backup: '', snapshot: 'web-before-restore' })
    expect(web().status.phase).toBe('Running')
  })

  it("still blocks the VM's start after a storage migration, until another restore succeeds", async () => {
    const [before] = contents()
    for (const { node } of cluster.agents) {
      const spec = { node, kind: 'STORAGE_POOL_KIND_FILE', path: '/srv/new' }
      await cluster.call('CreateStoragePool', { name: 'new', spec })
    }

    await cluster.run('MigrateVolume', { volume: VOLUMES[0], pool: 'new', leaveSnapshots: true })
    await cluster.wait(25)
    expect(contents()[0]).not.toBe(before)
    await expect(start()).rejects.toMatchObject(REFUSAL)

    await restore()
    await start()
    await cluster.wait(11)
    expect(web().status.phase).toBe('Running')
  })
})

it('refuses an invalid in-place restore without stopping the VM', async () => {
  await cluster.run('CreateBackup', { name: 'log', volume: 'web-log' }, 'shop')

  await expect(request({ restart: false })).rejects.toThrow('while it is Running')
  await expect(request({ backup: 'log' })).rejects.toThrow('was not taken of VM')
  await expect(request({ name: 'shop/web', backup: 'shop/monday' }, 'bank')).rejects.toThrow(
    'does not exist',
  )

  const disks = [{ name: 'root', volume: 'web-root' }]
  const expectedResourceVersion = web().meta.resourceVersion
  await cluster.run(
    'UpdateVirtualMachine',
    { ...vm('web', { disks }), expectedResourceVersion },
    'shop',
  )
  await expect(request()).rejects.toThrow('no longer has the writable disk "log"')
  expect([web().status.phase, snapshots()]).toEqual(['Running', []])
})

it("the operation list includes a backup's internal snapshot operations unless hideInternal is set", async () => {
  async function subjects(hideInternal: boolean): Promise<string[]> {
    const listed = await cluster.call('ListOperations', { hideInternal })
    return (listed as { operations: Operation[] }).operations.map(({ subject }) => subject)
  }

  expect(await subjects(false)).toContainEqual(expect.stringContaining('snapshot/backup-base-'))
  expect(await subjects(true)).toEqual([expect.stringMatching(/^backup\/.*monday/)])
})

/** The life of a volume's backups in a whole coordinator: chains, faults and cleanup. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type BackupCluster, SECRETS, startBackupCluster } from './backup-cluster.ts'
import { vm } from './examples.ts'
import { acceptDifferences, restoreBackup } from './restored.ts'

const MIB = 2 ** 20
let cluster: BackupCluster

const reader = (backup: string): string => cluster.status(backup)!.disks[0]!.node
const tasks = (): string[] => cluster.store.log.map(({ task }) => task.type)
const snapshotNodes = (): string[] =>
  [...cluster.state.snapshots.values()].flatMap(({ status }) =>
    status.replicas.map(({ node }) => node),
  )

async function start(method: string, request: object): Promise<string> {
  return ((await cluster.run(method, request)) as { operation: string }).operation
}

async function heal(seconds = 3): Promise<void> {
  cluster.store.faults.clear()
  await cluster.wait(seconds)
}

beforeEach(async () => {
  cluster = await startBackupCluster()
  await cluster.call('CreateVolume', { name: 'data', spec: { sizeBytes: MIB, replicas: 2 } })
  cluster.store.log.length = 0
})

afterEach(async () => {
  await using ended = cluster
  expect(ended.state.table('dataBackupJob').sortedIds()).toEqual([])
  expect(ended.state.table('dataBackupRestore').sortedIds()).toEqual([])
  expect(ended.problems).toEqual([])
})

describe('a chain of incremental backups', () => {
  it('is read from a secondary replica, continues after the volume grows, and keeps only one base snapshot', async () => {
    const { node } = cluster.state.volumes.get('data')!.status.replicas[0]!
    await cluster.call('AttachVolume', { volume: 'data', name: 'data', node })
    expect(await cluster.backUp('a')).toBe(1)
    expect(reader('a')).not.toBe(node)
    await cluster.call('ResizeVolume', { name: 'data', sizeBytes: 8 * MIB })
    expect(await cluster.backUp('b')).toBe(2)
    await cluster.run('DeleteBackup', { name: 'a' })
    expect([await cluster.backUp('c'), await cluster.backUp('d', { full: true })]).toEqual([3, 1])
    expect(snapshotNodes()).toEqual([reader('d')])
    expect(await cluster.call('ListSnapshots', {})).toMatchObject({ snapshots: [] })
    expect(JSON.stringify(cluster.store.log)).not.toContain(SECRETS.recoveryKey)
  })

  it.each<[string, () => object]>([
    ['RollbackSnapshot', () => ({ snapshot: 'before' })],
    ['DrainNode', () => ({ name: reader('a') })],
    ['DeleteBackup', () => ({ name: 'a' })],
    ['VerifyBackup', () => ({ name: 'a' })],
  ])('starts over after %s has made its base snapshot useless', async (method, request) => {
    await cluster.call('CreateSnapshot', { name: 'before', volume: 'data' })
    await cluster.backUp('a')
    cluster.store.faults.set('Verify', 'Damaged')
    await cluster.run(method, request())
    await cluster.wait(12)
    expect(cluster.state.snapshots.sortedIds()).toEqual(['before'])
    expect([await cluster.backUp('b'), await cluster.backUp('c')]).toEqual([1, 2])
  })

  it('is not pruned while an upload builds on it, nor extended during a prune', async () => {
    await cluster.backUp('a')
    cluster.store.faults.set('Upload', 'Hang')
    await cluster.backUp('b')
    await cluster.run('DeleteBackup', { name: 'a' })
    expect(tasks()).not.toContain('Delete')
    cluster.store.faults.set('Delete', 'Hang').delete('Upload')
    await cluster.wait(2)
    expect(await cluster.backUp('c')).toBe(0)
    await heal()
    expect(tasks().slice(2)).toEqual(['Upload', 'Commit', 'Delete', 'Upload', 'Commit'])
    expect(cluster.status('c')).toMatchObject({ phase: 'Ready', disks: [{ layers: 3 }] })
  })
})

describe('a backup', () => {
  it.each(['Upload', 'Commit'] as const)(
    'fails if its %s step fails, and is cleaned up',
    async (step) => {
      await cluster.backUp('a')
      cluster.store.faults.set(step, 'Full')
      await cluster.backUp('b')
      expect(cluster.status('b')).toMatchObject({
        phase: 'Failed',
        message: `on ${reader('b')}: Full`,
      })
      expect(cluster.store.log.at(-1)!.task).toMatchObject({ type: 'Delete', partialOnly: true })
      await expect(cluster.call('RestoreBackup', { backup: 'b' })).rejects.toThrow('is Failed')
      await heal()
      expect(await cluster.backUp('c')).toBe(2)
    },
  )

  it.each(['CancelOperation', 'DeleteBackup'])('is cancelled by %s', async (method) => {
    cluster.store.faults.set('Upload', 'Hang')
    const operation = await start('CreateBackup', { name: 'a', volume: 'data' })
    await expect(cluster.backUp('a')).rejects.toMatchObject({ reason: 'name-in-use' })
    await expect(cluster.backUp('b')).rejects.toThrow('already being backed up')
    await expect(cluster.call('DeleteBackupTarget', { name: 'nas' })).rejects.toThrow('in use')
    await cluster.run(method, { name: method === 'DeleteBackup' ? 'a' : operation })
    expect(cluster.state.operations.get(operation)?.phase).toBe('Cancelled')
    expect([tasks(), snapshotNodes()]).toEqual([['Delete'], []])
  })

  it('completes and restores although its volume is deleted during the upload', async () => {
    await cluster.backUp('a')
    const labels = { 'keelson.io/expendable': 'true' }
    await cluster.call('CreateSnapshot', { name: 'hourly', volume: 'data', labels })
    cluster.store.faults.set('Upload', 'Hang')
    await cluster.backUp('b')
    await cluster.run('DeleteVolume', { name: 'data' })
    await heal()
    expect([cluster.state.volumes.has('data'), snapshotNodes()]).toEqual([false, []])
    await cluster.run('RestoreBackup', { backup: 'b' })
    expect(cluster.state.volumes.get('data')).toMatchObject({
      spec: { replicas: 2 },
      status: { phase: 'Ready' },
    })
  })

  it('lets the pending deletion of its volume finish when the upload fails', async () => {
    cluster.store.faults.set('Upload', 'Hang')
    await cluster.backUp('a')
    await cluster.run('DeleteVolume', { name: 'data' })
    cluster.store.faults.set('Upload', 'Unreachable').set('Delete', 'Hang')
    await cluster.wait(3)
    expect([cluster.status('a')?.phase, cluster.state.volumes.size]).toEqual(['Failed', 0])
    await heal()
  })

  it('reads the remaining replica of a degraded volume', async () => {
    const { node } = cluster.state.volumes.get('data')!.status.replicas[0]!
    await cluster.call('AttachVolume', { volume: 'data', name: 'data', node })
    await cluster.backUp('a')
    cluster.agents.find((agent) => agent.node === reader('a'))!.disconnect()
    await cluster.wait(20)
    expect(cluster.state.volumes.get('data')!.status.phase).toBe('Degraded')
    expect([await cluster.backUp('b'), reader('b')]).toEqual([1, node])

    // A real agent would refuse to suspend writes without its peer.
    const { snapshot } = cluster.state.table('dataBackup').get('b')!.uploads[0]!
    expect(cluster.state.snapshots.get(snapshot)!.status.moment).toBeUndefined()
  })

  it('is not mistaken for a backup of a new volume with the same name', async () => {
    await cluster.backUp('a')
    await cluster.run('DeleteVolume', { name: 'data' })
    await cluster.call('CreateVolume', { name: 'data', spec: { sizeBytes: MIB, replicas: 2 } })
    await expect(cluster.backUp('a')).rejects.toMatchObject({ code: 'ALREADY_EXISTS' })
    expect(await cluster.backUp('b')).toBe(1)
  })

  it('succeeds although the last scan of its target failed', async () => {
    cluster.store.faults.set('Check', 'Unreachable')
    await cluster.run('ScanBackupTarget', { name: 'nas' })
    await heal()
    expect(await cluster.backUp('a')).toBe(1)
  })

  it('removes its manifest from the target if it is deleted after the node wrote the manifest but before it reported that', async () => {
    cluster.store.faults.set('Commit', 'Hang')
    await cluster.backUp('a')
    cluster.store.faults.clear()
    for (const agent of cluster.agents) cluster.store.run(agent.node, agent.desired()!)
    expect([cluster.status('a')?.phase, cluster.store.manifests.size]).toEqual(['Running', 1])
    await cluster.run('DeleteBackup', { name: 'a' })
    expect([cluster.status('a'), cluster.store.manifests.size]).toEqual([undefined, 0])
  })

  it('fails if an online node never takes its snapshot', async () => {
    await cluster.submit('CreateBackup', { name: 'a', volume: 'data' })
    cluster.clock.set(6 * 3_600_000)
    await cluster.clock.advance(1_500)

    const status = cluster.status('a')
    await cluster.wait(3)
    expect(status).toMatchObject({ phase: 'Failed', message: expect.stringContaining('6 hours') })
    expect(snapshotNodes()).toEqual([])
    expect(await cluster.backUp('b')).toBe(1)
  })

  it('fails when its node is lost', async () => {
    cluster.store.faults.set('Upload', 'Hang')
    await cluster.backUp('a')
    cluster.agents.find(({ node }) => node === reader('a'))!.disconnect()
    for (const agent of cluster.agents) agent.losePeer(reader('a')!)
    await cluster.wait(20)
    expect(cluster.status('a')?.message).toContain('which is offline')
    await cluster.run('DeleteNode', { name: reader('a'), lost: true })
    await cluster.wait(12)
    expect(cluster.status('a')?.phase).toBe('Failed')
  })

  it('stays listed until its deletion succeeds', async () => {
    await cluster.backUp('a')
    cluster.store.faults.set('Delete', 'Locked')
    await cluster.run('DeleteBackup', { name: 'a' })
    expect(cluster.status('a')?.message).toContain('Locked')
    expect(await cluster.backUp('b')).toBe(1)
    await heal(60)
    expect([cluster.status('a'), cluster.store.manifests.size]).toEqual([undefined, 1])
  })

  it('is marked damaged if verification finds corrupt data, but not if the target is only unreachable', async () => {
    await cluster.backUp('a')

    for (const fault of ['Unreachable', 'Damaged', undefined] as const) {
      cluster.store.faults.clear()
      if (fault) cluster.store.faults.set('Verify', fault)

      await cluster.run('VerifyBackup', { name: 'a' })
      const { damaged, verifiedAt } = cluster.status('a')!
      expect([damaged, verifiedAt !== undefined]).toEqual([fault === 'Damaged', !fault])
    }
  })
})

it('runs each backup job only once although the leader changes after every report from a node', async () => {
  for (const [method, request] of [
    ['CreateBackup', { name: 'a', volume: 'data' }],
    ['VerifyBackup', { name: 'a' }],
    ['RestoreBackup', { backup: 'a', name: 'copy' }],
    ['DeleteBackup', { name: 'a' }],
  ] as const) {
    await cluster.submit(method, request)

    for (const step of ['Upload', 'Commit', 'Verify', 'Restore', 'Delete'] as const) {
      cluster.store.faults.set(step, 'Hang')
    }

    for (const step of [...cluster.store.faults.keys(), 'Check'] as const) {
      await cluster.restart(await cluster.records())
      await cluster.connect()
      cluster.store.faults.delete(step)

      // The job finishes, and the leader is replaced before it hears of that.
      for (const agent of cluster.agents) cluster.store.run(agent.node, agent.desired()!)
    }
  }

  expect(tasks()).toEqual(['Upload', 'Commit', 'Verify', 'Restore', 'Delete'])
  expect(cluster.state.volumes.get('copy')?.status.phase).toBe('Ready')
  expect([cluster.status('a'), snapshotNodes()]).toEqual([undefined, []])
})

describe('a restore', () => {
  beforeEach(async () => {
    await cluster.backUp('a')
    cluster.store.faults.set('Restore', 'Hang')
  })

  it('overwrites no existing volume, and blocks use of the new volume until it is complete', async () => {
    await expect(cluster.call('RestoreBackup', { backup: 'a' })).rejects.toThrow(
      '"data" already exists',
    )
    await start('RestoreBackup', { backup: 'a', name: 'copy' })

    const { attachments, phase } = cluster.state.volumes.get('copy')!.status
    expect(phase).toBe('Pending')

    const disks = [{ name: 'root', volume: 'copy' }]
    for (const [method, request] of [
      ['AttachVolume', { name: 'copy', volume: 'copy', node: attachments![0]!.node }],
      ['CreateSnapshot', { name: 'early', volume: 'copy' }],
      ['ResizeVolume', { name: 'copy', sizeBytes: 8 * MIB }],
      ['CreateVirtualMachine', vm('web', { disks, runPolicy: 'RUN_POLICY_HALTED' })],
      ['DeleteBackup', { name: 'a' }],
    ] as const) {
      await expect(cluster.call(method, request), method).rejects.toThrow('is being restored')
    }

    await heal()
    expect(cluster.state.volumes.get('copy')!.status).not.toHaveProperty('attachments')
    expect(cluster.status('a')?.restoredAt).toBeDefined()
  })

  it.each(['Failed', 'Cancelled'])('deletes its volume when it ends as %s', async (phase) => {
    const name = await start('RestoreBackup', { backup: 'a', name: 'copy' })
    if (phase === 'Failed') cluster.store.faults.set('Restore', 'Damaged')
    else await cluster.call('CancelOperation', { name })

    await cluster.wait(4)
    expect(cluster.state.operations.get(name)?.phase).toBe(phase)
    expect(cluster.state.volumes.has('copy')).toBe(false)
    expect(cluster.status('a')?.damaged).toBe(phase === 'Failed')
  })

  it('does not run again, and no backup is lost, when an older cluster state is restored', async () => {
    cluster.store.faults.set('Upload', 'Hang')
    await start('RestoreBackup', { backup: 'a', name: 'copy' })
    await cluster.backUp('b')

    const old = [...(await cluster.records())]
    await heal()
    cluster.store.log.length = 0
    await restoreBackup(cluster, new Map(old))
    await cluster.connect()
    await acceptDifferences(cluster)
    await cluster.wait(3)
    expect([tasks(), cluster.status('b')?.phase]).toEqual([['Delete'], 'Failed'])
    expect(cluster.state.volumes.get('copy')?.status.conditions).toContainEqual(
      expect.objectContaining({ type: 'DataForeign' }),
    )
    await cluster.run('ScanBackupTarget', { name: 'nas' })
    expect(cluster.status('b')?.phase).toBe('Ready')
  })

  it("creates a volume that is never formatted with its storage class's file system", async () => {
    await cluster.call('CreateStorageClass', {
      name: 'ext',
      spec: { replicas: 1, filesystem: 'ext4' },
    })
    await heal()
    await start('RestoreBackup', { backup: 'a', name: 'copy', storageClass: 'ext' })

    const replicas = cluster.agents.flatMap((agent) => agent.desired()!.replicas)
    const copies = replicas.filter(({ volume }) => volume === 'copy')
    expect(copies.map(({ filesystem }) => filesystem)).toEqual([undefined])
  })
})

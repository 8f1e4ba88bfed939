/** A test cluster with the backup target "nas". */
import type { Backup } from '@keelson/shared/model'
import { type BackupStore, createBackupStore } from './backup-store.ts'
import { type Call, startCluster, type TestCluster } from './cluster.ts'

/** The secrets of the target. */
export const SECRETS = {
  recoveryKey: 'ab'.repeat(32),
  accessKeyId: 'access-id',
  secretAccessKey: 'secret-key',
} as const

/** The cluster, with shortcuts for backups. */
export interface BackupCluster extends TestCluster {
  readonly store: BackupStore
  /** A call, followed by enough time for its jobs. */
  readonly run: Call
  status(backup: string): Backup['status'] | undefined
  /** Backs up volume "data", and returns the length of its chain. */
  backUp(name: string, request?: object): Promise<number | undefined>
}

/** Clusters that share a store need different seeds. */
export async function startBackupCluster(
  store = createBackupStore(),
  seed = 1,
  capabilities: readonly string[] = [],
): Promise<BackupCluster> {
  const cluster = await startCluster({ backupStore: store, seed, capabilities })

  const run: Call = async (method, request, tenant) => {
    const answer = await cluster.call(method, request, tenant)
    await cluster.wait(3)
    return answer
  }

  const status: BackupCluster['status'] = (name) =>
    cluster.state.table('dataBackup').get(name)?.status

  const backUp: BackupCluster['backUp'] = async (name, request) => {
    await run('CreateBackup', { name, volume: 'data', ...request })
    return status(name)?.disks[0]?.layers
  }

  await cluster.call('CreateBackupTarget', { name: 'nas', spec: { location: '/mnt/backups' } })
  await run('SetBackupTargetSecrets', { name: 'nas', ...SECRETS })
  return Object.assign(cluster, { store, run, status, backUp })
}

/**
 * Enforces a tenant's quota for backups. Each layer counts once, before compression and
 * deduplication, for the oldest backup that needs it.
 */
import { backupOrder, formatSize } from '@keelson/shared/model'
import { backupBytes, type Draft, type StateView } from '../../../state/index.ts'
import { nearestQuota, refuseOverQuota } from '../../cluster/tenant/quota.ts'
import type { BackupJob, BackupRecord } from '../backup-job/records.ts'
import { backupsInRepository, putBackup } from './lookup.ts'

/** RESOURCE_EXHAUSTED if the quota is used up. The size of a new backup is not known yet. */
export function requireBackupQuota(state: StateView, { ignoresQuota, meta }: BackupRecord): void {
  if (meta.tenant && !ignoresQuota) refuseOverQuota(state, meta.tenant, 'backupBytes', 1)
}

/** The size of the layers that jobs are storing. A node reports it before it sends any data. */
export function uploadBytes(jobs: readonly BackupJob[]): number {
  return jobs
    .map(({ status }) => status.layers?.at(-1)?.lengthBytes ?? status.totalBytes ?? 0)
    .reduce((sum, bytes) => sum + bytes, 0)
}

/** Why a backup in progress does not fit into its tenant's quota. */
export function quotaFailure(
  state: StateView,
  backup: BackupRecord,
  jobs: readonly BackupJob[],
): string | undefined {
  const { ignoresQuota, meta } = backup
  const bound = meta.tenant && !ignoresQuota && nearestQuota(state, meta.tenant, 'backupBytes')
  const neededBytes = uploadBytes(jobs)
  const chargedBytes = backupBytes(backup)
  if (!bound || neededBytes - chargedBytes <= Math.max(0, bound.left)) return undefined

  const left = formatSize(Math.max(0, bound.left + chargedBytes))
  return `it needs ${formatSize(neededBytes)}, but only ${left} of the backup quota of tenant "${bound.tenant}" are left; delete backups or raise the quota`
}

/** Charges the layers of deleted backups to the remaining ones that still need them. */
export function rechargeLayers(draft: Draft, deleted: BackupRecord): void {
  if (!deleted.meta.tenant) return

  const remaining = backupsInRepository(draft.state, deleted)
    .flatMap(({ meta }) => draft.get('dataBackup', meta.name) ?? [])
    .filter(({ status }) => status.completedAt !== undefined)
    .sort((a, b) => backupOrder(a) - backupOrder(b))

  const charged = new Set<string>()
  for (const backup of remaining) {
    let chargedBytes = 0
    for (const [index, { layerBytes }] of backup.status.disks.entries()) {
      const layers = backup.uploads[index]?.layers
      if (!layers) chargedBytes += layerBytes

      for (const { id, lengthBytes } of layers ?? []) {
        if (!charged.has(id)) chargedBytes += lengthBytes

        charged.add(id)
      }
    }

    if (chargedBytes !== backupBytes(backup)) putBackup(draft, { ...backup, chargedBytes })
  }
}

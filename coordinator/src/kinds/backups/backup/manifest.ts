/** Converts between the record of a backup and its manifest in the target. */
import {
  type BackupLayer,
  type BackupManifest,
  MANIFEST_VERSION,
  repositoryName,
} from '@keelson/shared/backup-format'
import { backupCodec } from '@keelson/shared/codec'
import {
  type BackupDisk,
  checkLabels,
  checkName,
  checkScopedName,
  localName,
  qualifiedName,
} from '@keelson/shared/model'
import { claimsOn } from '../../../operations/index.ts'
import type { Draft } from '../../../state/index.ts'
import { isOfDeletedTenant } from '../../cluster/tenant/deleted.ts'
import type { Labels } from '../../common/command.ts'
import { newMeta } from '../../common/lookup.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import { type BackupRecord, SCHEDULE_LABEL } from '../backup-job/records.ts'
import { sourceOf } from './source.ts'

/** The layers of one disk. */
export type Chain = readonly BackupLayer[]

/** The manifest of a backup, given the chain of each disk. */
export function manifestOf(backup: BackupRecord, chains: readonly Chain[]): BackupManifest {
  const { meta, source, spec, status } = backup
  return {
    version: MANIFEST_VERSION,
    uid: meta.uid,
    name: meta.name,
    source: spec.virtualMachine || spec.volume,
    createdAt: meta.createdAt,
    disks: status.disks.map(({ name, sizeBytes }, index) => ({
      name,
      sizeBytes,
      layers: chains[index]!,
    })),
    record: { ...source, backupLabels: meta.labels, orderedAt: status.orderedAt },
  }
}

/** What the API shows of a chain. */
export function summarize(chain: Chain): Pick<BackupDisk, 'layers' | 'layerBytes'> {
  return { layers: chain.length, layerBytes: chain.at(-1)!.lengthBytes }
}

/** Adds a backup that a scan has found. Throws, before any write, if the manifest is invalid. */
export function importBackup(
  draft: Draft,
  target: string,
  repository: string,
  { createdAt, disks, name, record, uid }: BackupManifest,
): void {
  const { backupLabels = {}, orderedAt, ...source } = record
  const saved = sourceOf({ source })
  const { uid: sourceUid, vm, volumes } = saved
  const tenant = isOfDeletedTenant(draft.state, saved, createdAt) ? '' : saved.tenant
  const isComplete = disks.length > 0 && volumes?.length === disks.length
  if (!isComplete || repository !== repositoryName(vm ? 'vm' : 'volume', sourceUid)) {
    refuseInvalid('its manifest does not describe the source of this repository')
  }

  if (tenant !== '') checkName('tenant', tenant)

  const id = freeId(draft, tenant, checkName('backup', localName(name)), uid)
  const stamp = { ...draft.stamp, now: createdAt, uid }

  // The manifest does not show whether the backup was pinned later, or is another cluster's.
  const { [SCHEDULE_LABEL]: _, ...labels } = checkLabels(backupLabels as Labels)
  const backup: BackupRecord = {
    meta: newMeta(id, labels, stamp, { tenant }),
    spec: {
      target,
      volume: vm ? '' : volumes[0]!.name,
      virtualMachine: vm ? checkScopedName('VM', vm.name) : '',
      full: false,
    },
    status: {
      phase: 'Ready',
      message: '',
      sourceUid,
      disks: disks.map((disk, index) => ({
        name: disk.name,
        volume: checkScopedName('volume', volumes[index]!.name),
        sizeBytes: disk.sizeBytes,
        node: '',
        ...summarize(disk.layers),
      })),
      completedAt: createdAt,
      damaged: false,
      ...(typeof orderedAt === 'number' && { orderedAt }),
    },
    repository,
    source,
    uploads: [],
    hasData: true,
  }

  // A record that cannot be encoded would break every listing.
  backupCodec.read(backupCodec.write(backup), 'manifest')
  draft.put('dataBackup', id, backup)
}

/**
 * Gives up to `limit` imported backups to the administrator, if other backups show that their
 * tenant was deleted. A new cluster has no record of that. Returns whether there were any.
 */
export function reassignBackupsOfDeletedTenants(draft: Draft, limit: number): boolean {
  const { state } = draft
  const backups = [...state.table('dataBackup').values()]
  const deletions = new Map<string, number>()
  for (const { namesakeDeletedAt = 0, tenant } of backups.map(sourceOf)) {
    if (namesakeDeletedAt > (deletions.get(tenant) ?? 0)) deletions.set(tenant, namesakeDeletedAt)
  }

  const inherited = backups.filter((backup) => {
    const { createdAt, deletionRequestedAt, name, tenant } = backup.meta
    if (!tenant || deletionRequestedAt || backup.uploads.length > 0) return false
    return (
      isOfDeletedTenant(state, sourceOf(backup), createdAt, deletions.get(tenant)) &&
      claimsOn(state, `backup/${name}`).length === 0
    )
  })

  for (const backup of inherited.slice(0, limit)) giveToAdministrator(draft, backup)
  return inherited.length > 0
}

/** Takes a backup from its tenant and from its schedule's retention, and returns its new name. */
export function giveToAdministrator(draft: Draft, backup: BackupRecord): string {
  const { tenant: _, ...meta } = backup.meta
  const { [SCHEDULE_LABEL]: _schedule, ...labels } = meta.labels
  const name = freeId(draft, '', localName(meta.name), meta.uid)
  draft.remove('dataBackup', meta.name)
  draft.put('dataBackup', name, { ...backup, meta: { ...meta, name, labels } })
  return name
}

/** Another target, or this cluster, may have used the name for a different backup. */
function freeId(draft: Draft, tenant: string, name: string, uid: string): string {
  const ids = [name, `${name.slice(0, 54)}-${uid.slice(0, 8)}`].map((one) =>
    qualifiedName(tenant, one),
  )

  const id =
    ids.find((one) => (draft.get('dataBackup', one)?.meta.uid ?? uid) === uid) ??
    refuseInvalid('its name is taken')

  return checkScopedName('backup', id)
}

/** Converts between the record of a backup and its manifest in the target. */
import {
  type BackupLayer,
  type BackupManifest,
  MANIFEST_VERSION,
  repositoryName,
} from '@keelson/shared/backup-format'
import { backupCodec } from '@keelson/shared/codec'
import {
  appIdOf,
  type BackupDisk,
  checkLabels,
  checkName,
  checkScopedName,
  localName,
  parseAppId,
} from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import type { Labels } from '../../common/command.ts'
import { newMeta } from '../../common/lookup.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import { type BackupRecord, SCHEDULE_LABEL } from '../backup-job/records.ts'
import { freeBackupId, provenOwner, withFormerTenant } from './owner.ts'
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
    source: spec.app ?? (spec.virtualMachine || spec.volume),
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
  const { app, uid: sourceUid, vm, volumes } = saved
  const isComplete = (disks.length > 0 || app !== undefined) && volumes?.length === disks.length
  if (!isComplete || repository !== repositoryName(vm ? 'vm' : 'volume', sourceUid)) {
    refuseInvalid('its manifest does not describe the source of this repository')
  }

  if (saved.tenant !== '') checkName('tenant', saved.tenant)

  const tenant = provenOwner(draft.state, saved)
  const id = freeBackupId(draft, tenant, checkName('backup', localName(name)), uid)
  const stamp = { ...draft.stamp, now: createdAt, uid }

  // The manifest does not show whether the backup was pinned later, or is another cluster's.
  const { [SCHEDULE_LABEL]: _, ...labels } = checkLabels(backupLabels as Labels)
  const backup: BackupRecord = {
    meta: newMeta(id, labels, stamp, { tenant }),
    spec: {
      target,
      volume: vm || app ? '' : volumes[0]!.name,
      virtualMachine: vm ? checkScopedName('VM', vm.name) : '',
      full: false,
      ...(app && { app: appIdOf(parseAppId(app.id)) }),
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
      ...(app?.lacksData && { lacksData: true }),
      ...(typeof orderedAt === 'number' && { orderedAt }),
    },
    repository,
    source,
    uploads: [],
    hasData: true,
    hasCheckedOwner: true,
  }

  // A record that cannot be encoded would break every listing.
  backupCodec.read(backupCodec.write(withFormerTenant(backup)), 'manifest')
  draft.put('dataBackup', id, backup)
}

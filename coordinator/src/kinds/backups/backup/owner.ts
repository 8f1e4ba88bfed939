/**
 * Decides who owns a backup that a scan has found, and changes owners. A name does not identify a
 * tenant: another cluster, or a deleted tenant, may have used it too.
 */
import {
  appIdOf,
  checkScopedName,
  localName,
  namespaceOfTenant,
  parseAppId,
  qualifiedName,
} from '@keelson/shared/model'
import { claimsOn, requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import { findTenant } from '../../cluster/tenant/tenant.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import { type BackupRecord, SCHEDULE_LABEL } from '../backup-job/records.ts'
import { findReadyBackup, isImported, putBackup, subjectOf } from './lookup.ts'
import { type BackupSource, sourceOf } from './source.ts'

/** The tenant of this cluster that provably made a backup; empty for the administrator. */
export function provenOwner(state: StateView, source: BackupSource): string {
  const { tenant, tenantUid, uid, vm } = source
  const current = state.table('tenant').get(tenant)
  if (!current) return ''
  if (tenantUid !== undefined) return tenantUid === current.meta.uid ? tenant : ''

  // Early releases recorded only the name. The tenant then has to own the source itself.
  const sources = vm ? state.virtualMachines.values() : state.volumes.values()
  return [...sources].some(({ meta }) => meta.uid === uid && meta.tenant === tenant) ? tenant : ''
}

/**
 * Checks the owners of up to `limit` backups that an earlier release imported by the tenant's name.
 * Returns whether there were any.
 */
export function checkImportedOwners(draft: Draft, limit: number): boolean {
  const { state } = draft
  const unchecked = [...state.table('dataBackup').values()].filter((backup) => {
    const { hasCheckedOwner, meta } = backup
    if (!meta.tenant || meta.deletionRequestedAt || !isImported(backup)) return false
    return !hasCheckedOwner && claimsOn(state, subjectOf(backup)).length === 0
  })

  for (const backup of unchecked.slice(0, limit)) {
    if (provenOwner(state, sourceOf(backup)) === backup.meta.tenant) {
      putBackup(draft, { ...backup, hasCheckedOwner: true })
      continue
    }

    const message = `was ${backup.meta.name}, but another tenant of that name made it; see keelson backup update --help`
    draft.event('Warning', 'BackupReassigned', `backup/${changeOwner(draft, backup, '')}`, message)
  }

  return unchecked.length > 0
}

/** Gives a tenant a backup that no tenant of this cluster owns. */
export function decideAssignBackup(
  state: StateView,
  { name, stamp, tenant }: CommandOf<'AssignBackup'>,
): Decision {
  const backup = findReadyBackup(state, name)
  findTenant(state, tenant)

  const draft = createDraft(state, stamp)
  if (backup.meta.tenant === tenant) return draft.decision({ name })

  // The retention and incremental chain of a living source need its backups in one place.
  const isForeign = isImported(backup) || sourceOf(backup).tenant !== ''
  const isOwned = backup.meta.tenant !== undefined && !isImported(backup)
  if (isOwned || !isForeign) {
    refusePrecondition(
      `backup "${name}" belongs to the owner of its source`,
      'only backups that a scan imported, or whose tenant was deleted, can be assigned',
    )
  }

  // A change of owner renames the backup, and running operations refer to it by name.
  requireNoConflict(state, subjectOf(backup), 'change-owner', 'cannot change its owner')

  const assigned = changeOwner(draft, withSourceIn(tenant, backup), tenant)
  draft.event('Normal', 'BackupAssigned', `backup/${assigned}`, 'an administrator assigned it')
  return draft.decision({ name: assigned })
}

/** The new owner must not learn the name of another tenant from the backup's source. */
function withSourceIn(tenant: string, backup: BackupRecord): BackupRecord {
  const { spec, status } = backup
  const rename = (id: string): string => id && qualifiedName(tenant, localName(id))
  const disks = status.disks.map((disk) => ({ ...disk, volume: rename(disk.volume) }))
  const app = spec.app && appIdOf({ ...parseAppId(spec.app), namespace: namespaceOfTenant(tenant) })
  return {
    ...backup,
    spec: {
      ...spec,
      volume: rename(spec.volume),
      virtualMachine: rename(spec.virtualMachine),
      ...(app && { app }),
    },
    status: { ...status, disks },
    hasCheckedOwner: true,
  }
}

/**
 * Moves a backup to a tenant, or with '' to the administrator, and out of its schedule's retention.
 * Returns its new name.
 */
export function changeOwner(draft: Draft, backup: BackupRecord, tenant: string): string {
  const { tenant: _, ...meta } = backup.meta
  const { [SCHEDULE_LABEL]: _schedule, ...labels } = meta.labels
  const plainName = localName(meta.name).replace(uniqueSuffix(meta.uid), '')
  const name = freeBackupId(draft, tenant, plainName, meta.uid)
  draft.remove('dataBackup', meta.name)
  draft.put('dataBackup', name, {
    ...backup,
    meta: { ...meta, name, labels, ...(tenant && { tenant }) },
  })

  return name
}

const uniqueSuffix = (uid: string): string => `-${uid.slice(0, 8)}`

/** Another target, or this cluster, may have used the name for a different backup. */
export function freeBackupId(draft: Draft, tenant: string, name: string, uid: string): string {
  const ids = [name, name.slice(0, 54) + uniqueSuffix(uid)].map((one) => qualifiedName(tenant, one))
  const id =
    ids.find((one) => (draft.get('dataBackup', one)?.meta.uid ?? uid) === uid) ??
    refuseInvalid('its name is taken')

  return checkScopedName('backup', id)
}

/** Tells the administrator which tenant made a backup that no tenant owns now. */
export function withFormerTenant(backup: BackupRecord): BackupRecord {
  const { tenant, tenantUid } = sourceOf(backup)
  if (backup.meta.tenant !== undefined || !tenant) return backup

  const former = { formerTenant: tenant, ...(tenantUid && { formerTenantUid: tenantUid }) }
  return { ...backup, status: { ...backup.status, ...former } }
}

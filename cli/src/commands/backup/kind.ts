/** Defines the table columns and detail view of backups. */
import { type Backup, type BackupDisk, backupPhaseToJSON } from '@keelson/shared/api'
import { age, type Column, count, enumLabel, size, timeAndAge, toneOf } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

/** The phase as a word. A damaged backup must not look Ready. */
export function backupPhase({ status }: Backup): string {
  const phase = enumLabel(backupPhaseToJSON(status?.phase ?? 0), 'BACKUP_PHASE_')
  return phase === 'Ready' && status?.damaged ? 'Damaged' : phase
}

/** Said of an app's backup that has none of its data. */
export const LACKS_DATA = 'the backup has only its spec and passwords, not its data'

/** "vm/web", "volume/data" or "app/tenant-shop/Postgres/db". */
export function sourceOf({ spec }: Backup): string {
  if (spec?.app) return `app/${spec.app}`
  return spec?.virtualMachine ? `vm/${spec.virtualMachine}` : `volume/${spec?.volume}`
}

const tone: typeof toneOf = (phase) => toneOf(phase === 'Damaged' ? 'Failed' : phase)

function total({ status }: Backup, field: 'sizeBytes' | 'layerBytes'): string {
  return size(status?.disks.reduce((sum, disk) => sum + disk[field], 0n))
}

function typeOf({ status }: Backup): string {
  if (!status?.completedAt) return ''
  if (status.disks.length === 0) return 'spec only'
  return status.disks.some(({ layers }) => layers > 1) ? 'incremental' : 'full'
}

const DISKS: readonly Column<BackupDisk>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'VOLUME', cell: ({ volume }) => volume },
  { title: 'SIZE', cell: ({ sizeBytes }) => size(sizeBytes), right: true },
  { title: 'DATA', cell: ({ layerBytes }) => size(layerBytes), right: true },
  { title: 'LAYERS', cell: ({ layers }) => count(layers), right: true },
  { title: 'NODE', cell: ({ node }) => node },
]

/** How backups are shown. */
export const backupKind: Kind<Backup> = {
  singular: 'backup',
  plural: 'backups',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'SOURCE', cell: sourceOf },
    { title: 'TARGET', cell: ({ spec }) => spec?.target ?? '' },
    { title: 'PHASE', cell: backupPhase, tone },
    { title: 'TYPE', cell: typeOf },
    { title: 'SIZE', cell: (item) => total(item, 'sizeBytes'), right: true },
    { title: 'DATA', cell: (item) => total(item, 'layerBytes'), right: true },
    { title: 'VERIFIED', cell: ({ status }) => age(status?.verifiedAt, nowMs), wide: true },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    { title: 'FORMER-TENANT', cell: ({ status }) => status?.formerTenant ?? '', wide: true },
    ...metaColumns<Backup>(nowMs),
  ],
  describe(item, to, nowMs) {
    const { meta, spec, status } = item
    to.fields([
      ...identityFields(meta),
      ['Former tenant', status?.formerTenant ?? ''],
      ['Former tenant UID', status?.formerTenantUid ?? ''],
      ['Source', sourceOf(item)],
      ['Source UID', status?.sourceUid ?? ''],
      ['Source deleted', timeAndAge(status?.sourceDeletedAt, nowMs)],
      ['Target', spec?.target ?? ''],
      ['Phase', backupPhase(item), tone(backupPhase(item))],
      ['Message', status?.message ?? ''],
      ['Type', typeOf(item)],
      ['Completed', timeAndAge(status?.completedAt, nowMs)],
      ['Last verified', timeAndAge(status?.verifiedAt, nowMs) || 'never'],
      ['Last restored', timeAndAge(status?.restoredAt, nowMs) || 'never'],
      ...lifeFields(meta, nowMs),
    ])
    to.section('Disks:', (inner) => inner.table(DISKS, status?.disks ?? []))
  },
}

/** Defines the table columns and detail view of VM snapshots. */
import type { VmSnapshot, VmSnapshotDisk } from '@keelson/shared/api'
import { type Column, exactSize, size, toneOf } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'
import { snapshotPhase } from '../snapshot/index.ts'

const DISK_COLUMNS: readonly Column<VmSnapshotDisk>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'VOLUME', cell: ({ volume }) => volume },
  { title: 'VOLUME SNAPSHOT', cell: ({ snapshot }) => snapshot },
]

/** The table and description of VM snapshots. */
export const vmSnapshotKind: Kind<VmSnapshot> = {
  singular: 'vm-snapshot',
  plural: 'VM snapshots',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'VM', cell: ({ spec }) => spec?.virtualMachine ?? '' },
    { title: 'DISKS', cell: ({ status }) => status?.disks.map(({ name }) => name).join(',') ?? '' },
    { title: 'SIZE', cell: ({ status }) => size(status?.sizeBytes), right: true },
    { title: 'PHASE', cell: ({ status }) => snapshotPhase(status), tone: toneOf },
    ...metaColumns<VmSnapshot>(nowMs),
  ],
  describe({ meta, spec, status }, to, nowMs) {
    const phase = snapshotPhase(status)
    const compute = status?.vmSpec?.compute
    to.fields([
      ...identityFields(meta),
      ['VM', spec?.virtualMachine ?? ''],
      ['Phase', phase, toneOf(phase)],
      ['Message', status?.message ?? ''],
      ['Size', exactSize(status?.sizeBytes)],
      ['vCPUs', String(compute?.vcpus ?? '')],
      ['Memory', size(compute?.memoryBytes)],
      ...lifeFields(meta, nowMs),
    ])
    to.section('Disks:', (inner) => inner.table(DISK_COLUMNS, status?.disks ?? []))
  },
}

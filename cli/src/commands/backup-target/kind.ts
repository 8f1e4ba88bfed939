/** Defines the table columns and detail view of backup targets. */
import { type BackupTarget, backupTargetPhaseToJSON } from '@keelson/shared/api'
import { count, enumLabel, size, timeAndAge, toneOf, yesNo } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

function phaseOf({ status }: BackupTarget): string {
  return enumLabel(backupTargetPhaseToJSON(status?.phase ?? 0), 'BACKUP_TARGET_PHASE_')
}

/** How backup targets are shown. */
export const backupTargetKind: Kind<BackupTarget> = {
  singular: 'backup-target',
  plural: 'backup-targets',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'LOCATION', cell: ({ spec }) => spec?.location ?? '' },
    { title: 'PHASE', cell: phaseOf, tone: toneOf },
    { title: 'READ-ONLY', cell: ({ spec }) => yesNo(spec?.readOnly) },
    ...metaColumns<BackupTarget>(nowMs),
    { title: 'MESSAGE', cell: ({ status }) => status?.message || (status?.writeError ?? '') },
  ],
  describe(target, to, nowMs) {
    const { meta, spec, status } = target
    const bandwidth = spec?.bandwidthBytesPerSecond
    to.fields([
      ...identityFields(meta),
      ['Location', spec?.location ?? ''],
      ['On the disk of', status?.localTo ?? ''],
      ['Region', spec?.region ?? ''],
      ['Phase', phaseOf(target), toneOf(phaseOf(target))],
      ['Message', status?.message ?? ''],
      ['Write error', status?.writeError ?? ''],
      [
        'Written by',
        status?.otherWriter
          ? `cluster ${status.otherWriter}; to replace it: keelson backup-target take-over ${meta?.name}`
          : '',
      ],
      ['Read-only', yesNo(spec?.readOnly)],
      ['Bandwidth per job', bandwidth ? `${size(bandwidth)}/s` : 'unlimited'],
      ['Jobs per node', count(spec?.maxJobsPerNode)],
      ['Last scan', status?.scanning ? 'in progress' : timeAndAge(status?.scannedAt, nowMs)],
      ['Last full read', timeAndAge(status?.fullyReadAt, nowMs) || 'never'],
      ...lifeFields(meta, nowMs),
    ])
  },
}

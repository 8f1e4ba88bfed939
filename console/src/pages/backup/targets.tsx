/** The page that lists backup targets, the locations outside the cluster that store backups. */
import type { BackupTarget } from '@keelson/shared/model'
import { getBackupTarget, listBackupTargets } from '@keelson/shared/web'
import { bytes } from '../../format.ts'
import type { StatusLabel } from '../../status-labels.ts'
import { resourcePage } from '../resource-list/index.ts'
import { agoOrNever } from './state.ts'
import { CREATE_TARGET, TARGET_ACTIONS } from './target-actions.tsx'

function stateOf({ spec, status }: BackupTarget): StatusLabel {
  if (status.scanning) return ['work', 'Scanning']
  if (status.phase === 'Ready' && status.writeError) return ['warn', 'Not writable']
  if (status.phase === 'Ready' && status.localTo) return ['warn', 'On one node']
  if (status.phase === 'Ready') return ['ok', spec.readOnly ? 'Read-only' : 'Ready']
  return status.phase === 'Failed' ? ['bad', 'Failed'] : ['hold', 'Pending']
}

export const BackupTargets = resourcePage({
  page: 'backup-targets',
  title: 'Backup targets',
  noun: 'backup target',
  command: 'backup-target',
  about: 'A target is an S3 bucket or a shared directory that holds encrypted backups.',
  source: {
    method: listBackupTargets,
    on: ['backup-target'],
    rowsOf: ({ backupTargets }) => backupTargets,
  },
  get: getBackupTarget,
  rowOf: ({ backupTarget }) => backupTarget,
  stateOf,
  properties: [
    ['Location', ({ spec }) => spec.location || 'hidden'],
    ['Last scan', ({ status }) => agoOrNever(status.scannedAt)],
    ['Last full read', ({ status }) => agoOrNever(status.fullyReadAt)],
    [
      'Bandwidth',
      ({ spec: { bandwidthBytesPerSecond: limit } }) => (limit ? `${bytes(limit)}/s` : 'unlimited'),
    ],
  ],
  sections: ({ of: { status } }) => {
    const note =
      status.message ||
      status.writeError ||
      (status.localTo &&
        `The directory is on a disk of ${status.localTo}, so the backups would be lost with that node.`)

    return note ? <p class="note">{note}</p> : null
  },
  create: CREATE_TARGET,
  actions: TARGET_ACTIONS,
})

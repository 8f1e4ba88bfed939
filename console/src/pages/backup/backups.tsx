/** The page that lists the backups of VMs, apps and volumes. */
import type { Backup, BackupDisk } from '@keelson/shared/model'
import { getBackup, listBackups } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { type Column, Facts, Section, Table } from '../../components/index.ts'
import { ago, bytes, formatDateTime } from '../../format.ts'
import { resourcePage, TENANT_PROPERTY } from '../resource-list/index.ts'
import { BACKUP_ACTIONS, CREATE_BACKUP } from './backup-actions.ts'
import { BrowseButton } from './files.tsx'
import { agoOrNever, backupSize, backupState } from './state.ts'

const DISKS: readonly Column<BackupDisk>[] = [
  ['Disk', ({ name }) => name],
  ['Type', ({ layers }) => ['–', 'full'][layers] ?? 'incremental'],
  ['Size', ({ sizeBytes }) => bytes(sizeBytes), 'num'],
  ['Read', ({ layerBytes }) => bytes(layerBytes), 'num'],
]

function sourceOf({ spec }: Backup): string {
  if (spec.app) return `app/${spec.app}`
  return spec.volume ? `volume/${spec.volume}` : `vm/${spec.virtualMachine}`
}

function Contents({ of: backup }: { readonly of: Backup }): JSX.Element {
  const { meta, status } = backup
  return (
    <>
      <Facts
        of={[
          ['Verified', agoOrNever(status.verifiedAt)],
          ['Schedule', meta.labels['keelson.io/schedule'] ?? 'none'],
          ['Former tenant', status.formerTenant ?? 'none'],
        ]}
      />
      <Section
        title="Contents"
        note={`as of ${formatDateTime(meta.createdAt)} UTC`}
        aside={<BrowseButton of={backup} />}
      >
        {status.message && <p class="note">{status.message}</p>}
        {status.disks.length > 0 ? (
          <Table caption="Disks" columns={DISKS} rows={status.disks} />
        ) : (
          <p class={status.lacksData ? 'note warn' : 'note'}>Only the app's spec and passwords.</p>
        )}
      </Section>
    </>
  )
}

export const Backups = resourcePage({
  page: 'backups',
  title: 'Backups',
  noun: 'backup',
  command: 'backup',
  about:
    'A backup is a copy of a VM, app or volume outside the cluster. It needs a backup target, which an administrator adds.',
  source: { method: listBackups, on: ['backup'], rowsOf: ({ backups }) => backups },
  get: getBackup,
  rowOf: ({ backup }) => backup,
  stateOf: backupState,
  orderBy: '-meta.createdAt',
  filters: {
    app: 'spec.app',
    vm: 'spec.virtualMachine',
    volume: 'spec.volume',
    target: 'spec.target',
    tenant: 'meta.tenant',
  },
  properties: [
    ['Source', sourceOf],
    ['Created', ({ meta }) => ago(meta.createdAt), 'meta.createdAt'],
    ['Size', backupSize],
    ['Target', ({ spec }) => spec.target, 'spec.target'],
    ['Restored', ({ status }) => agoOrNever(status.restoredAt), 'status.restoredAt'],
    TENANT_PROPERTY,
  ],
  sections: Contents,
  create: CREATE_BACKUP,
  actions: BACKUP_ACTIONS,
})

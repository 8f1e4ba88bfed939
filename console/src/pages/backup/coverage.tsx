/** Shows which VMs and volumes have a backup, how old it is, and when one was last restored. */
import type { BackupCoverage, BackupSummary } from '@keelson/shared/model'
import { listBackupCoverage } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { cli } from '../../commands/index.ts'
import {
  type Column,
  CopyCommand,
  Facts,
  QueryView,
  Section,
  Subject,
  Table,
} from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { count } from '../../format.ts'
import { type HashRoute, setQuery } from '../../route.ts'
import type { StatusLabel } from '../../status-labels.ts'
import { Status } from '../resource-list/index.ts'
import { agoOrNever } from './state.ts'

const PAGE_SIZE = 200

function stateOf({
  backupCount,
  overdue,
  scheduled,
  unavailableCount,
}: BackupCoverage): StatusLabel {
  if (backupCount === 0 && unavailableCount) return ['bad', 'Target failed']
  if (backupCount === 0) return [overdue ? 'bad' : 'warn', 'No backup']
  return overdue ? ['warn', scheduled ? 'Overdue' : 'Stale'] : ['ok', 'Backed up']
}

const COLUMNS: readonly Column<BackupCoverage>[] = [
  ['State', (row) => <Status of={stateOf(row)} />],
  ['Source', ({ subject }) => <Subject of={subject} />],
  ['Tenant', ({ tenant }) => tenant || 'administrator'],
  ['Scheduled', ({ scheduled }) => (scheduled ? 'yes' : 'no')],
  ['Last backup', ({ lastBackupAt }) => agoOrNever(lastBackupAt)],
  ['Last full read', ({ lastFullReadAt }) => agoOrNever(lastFullReadAt)],
  ['Last restore', ({ lastRestoreAt }) => agoOrNever(lastRestoreAt)],
  ['Backups', ({ backupCount }) => count(backupCount), 'num'],
]

function Summary({ of }: { readonly of: BackupSummary }): JSX.Element {
  return (
    <Section title="Summary">
      <Facts
        of={[
          ['No backup', `${count(of.missing)} of ${count(of.sources)}`],
          ['Overdue', count(of.overdue)],
          [
            'Never restored',
            `${count(of.untested)} of ${count(of.sources - of.missing)} with a backup`,
          ],
          ['Last backup', agoOrNever(of.lastBackupAt)],
          ['Last restore', agoOrNever(of.lastRestoreAt)],
        ]}
      />
    </Section>
  )
}

export function BackupStatus({ query }: HashRoute): JSX.Element {
  const atRisk = query.has('risk')
  const request = { atRisk, pageSize: PAGE_SIZE, pageToken: query.get('page') ?? '' }
  const answer = useQuery(listBackupCoverage, request, {
    on: ['backup', 'schedule'],
    everyMs: 15_000,
    keepsShown: true,
  })

  const filter = (
    <button
      type="button"
      class="button small"
      onClick={() => setQuery({ risk: atRisk ? '' : 'yes', page: '' })}
    >
      {atRisk ? 'Show all' : 'Show only missing and overdue'}
    </button>
  )

  return (
    <div class="page">
      <header class="title">
        <h1>Backup status</h1>
        <span class="acts">
          <CopyCommand command={cli('backup status', [], { 'at-risk': atRisk })} />
        </span>
      </header>
      <QueryView of={answer}>
        {({ nextPageToken, sources, summary }) => (
          <>
            {summary && summary.sources > 0 && (
              <div class="grid">
                <Summary of={summary} />
              </div>
            )}
            <div class="grid">
              <Section title="VMs and volumes" aside={filter}>
                {sources.length > 0 ? (
                  <Table caption="Backup status" columns={COLUMNS} rows={sources} />
                ) : (
                  <p class="dim">
                    {atRisk
                      ? 'No backup is missing or overdue.'
                      : 'There are no VMs or volumes yet.'}
                  </p>
                )}
                {(nextPageToken || request.pageToken) && (
                  <button
                    type="button"
                    class="button small"
                    onClick={() => setQuery({ page: nextPageToken })}
                  >
                    {nextPageToken ? 'Next page' : 'First page'}
                  </button>
                )}
              </Section>
            </div>
          </>
        )}
      </QueryView>
    </div>
  )
}

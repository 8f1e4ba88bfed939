/** The backups section of a VM, app or volume. */
import type { Backup, ObjectMeta } from '@keelson/shared/model'
import { listBackups } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { ActionButtons } from '../../actions/index.ts'
import { type Column, QueryView, Section, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { ago } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { Status } from '../resource-list/index.ts'
import { BACKUP_ACTIONS, backUpAction } from './backup-actions.ts'
import { backupState } from './state.ts'

interface SourceProps {
  readonly of: { readonly meta: ObjectMeta }
}

const SHOWN = 5
const COLUMNS: readonly Column<Backup>[] = [
  ['Backup', ({ meta }) => <a href={routeHref('backups', meta.name)}>{meta.name}</a>, 'clip'],
  ['State', (backup) => <Status of={backupState(backup)} />],
  ['Created', ({ meta }) => ago(meta.createdAt)],
  [
    '',
    (backup) => (
      <ActionButtons actions={BACKUP_ACTIONS.slice(0, 2)} rows={[backup]} noun="backup" small />
    ),
    'row-actions',
  ],
]

function SourceBackups({
  kind,
  of: source,
}: SourceProps & { readonly kind: 'app' | 'vm' | 'volume' }): JSX.Element {
  const { name, uid } = source.meta
  const query = {
    where: [`status.sourceUid=${uid}`],
    orderBy: '-meta.createdAt',
    pageSize: SHOWN,
    countTotal: true,
  }

  const answer = useQuery(listBackups, query, { on: ['backup'] })
  const total = answer.value?.totalSize ?? 0
  return (
    <Section
      title="Backups"
      note={
        total > SHOWN && <a href={`${routeHref('backups')}?q=${kind}:${name}`}>Show all {total}</a>
      }
      aside={
        <ActionButtons
          actions={[backUpAction(kind, name, kind === 'app' ? '' : source.meta.uid)]}
          rows={[source]}
          noun={kind}
          small
        />
      }
    >
      <QueryView of={answer}>
        {({ backups }) =>
          backups.length > 0 ? (
            <Table caption="Newest backups" columns={COLUMNS} rows={backups} />
          ) : (
            <p class="dim">No backups.</p>
          )
        }
      </QueryView>
    </Section>
  )
}

export function VmBackups({ of }: SourceProps): JSX.Element {
  return <SourceBackups kind="vm" of={of} />
}

export function VolumeBackups({ of }: SourceProps): JSX.Element {
  return <SourceBackups kind="volume" of={of} />
}

/** `id` is such as "tenant-shop/Postgres/db". */
export function AppBackups({ id, of }: SourceProps & { readonly id: string }): JSX.Element {
  return <SourceBackups kind="app" of={{ meta: { ...of.meta, name: id } }} />
}

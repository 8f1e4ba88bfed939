/** The definition of the managed app list. */
import type { App } from '@keelson/shared/model'
import { type ListAppsResponse, listApps } from '@keelson/shared/web'
import { appRequestFields, CreateAppMenu, DELETE_APP } from '../../actions/index.ts'
import { State } from '../../components/index.ts'
import { ago, formatDateTime } from '../../format.ts'
import type { ListDefinition } from '../resource-list/index.ts'
import { AppDetail } from './detail.tsx'
import { appStatusLabel, findReadyCondition } from './state.ts'

/** Names are unique in a namespace, and among those of one kind: "tenant-shop/Postgres/db". */
function withPlace(app: App): App {
  const { kind, name, namespace } = appRequestFields(app)
  return { ...app, meta: { ...app.meta, name: `${namespace}/${kind}/${name}` } }
}

const dash = <span class="faint">–</span>

/** The list of apps. */
export const APPS: ListDefinition<App, ListAppsResponse, undefined> = {
  page: 'apps',
  title: 'Apps',
  noun: 'app',
  command: 'app',
  // Kubernetes does not notify the coordinator of changes.
  source: { method: listApps, rowsOf: ({ apps }) => apps.map(withPlace), on: [], everyMs: 5_000 },
  grammar: {
    is: {
      blocked: { title: 'Blocked', where: 'status.phase=Blocked' },
      unready: { title: 'Not ready', where: 'status.phase!=Ready' },
    },
    fields: { tenant: 'meta.tenant', kind: 'meta.kubernetes.kind' },
  },
  placeholder: 'Filter: name, is:unready, tenant:shop, kind:Postgres',
  beside: CreateAppMenu,
  orderBy: '-status.phase',
  columns: [
    {
      title: 'State',
      width: '118px',
      by: '-status.phase',
      cell: (app) => {
        const [tone, word] = appStatusLabel(app)
        return <State tone={tone}>{word}</State>
      },
    },
    {
      title: 'Name',
      width: 'minmax(110px, .8fr)',
      kind: 'strong',
      by: 'meta.name',
      cell: (app) => appRequestFields(app).name,
    },
    {
      title: 'Kind',
      width: 'minmax(90px, .5fr)',
      by: 'meta.kubernetes.kind',
      cell: (app) => appRequestFields(app).kind,
    },
    {
      title: 'Tenant',
      width: 'minmax(84px, .5fr)',
      by: 'meta.tenant',
      cell: ({ meta }) => meta.tenant ?? <span class="faint">administrator</span>,
    },
    {
      title: 'Progress',
      width: 'minmax(160px, 1.6fr)',
      kind: 'dim',
      cell: (app) => {
        const { message = '' } = findReadyCondition(app) ?? {}
        return <span title={message}>{message}</span>
      },
    },
    {
      title: 'Version',
      width: '78px',
      by: 'status.version',
      cell: ({ status }) => status.version || dash,
    },
    { title: 'Disks', width: '90px', cell: ({ status }) => status.storage || dash },
    {
      title: 'Last backup',
      width: '94px',
      by: 'status.lastBackupAt',
      cell: ({ status: { lastBackupAt: time } }) =>
        time === undefined ? dash : <span title={`${formatDateTime(time)} UTC`}>{ago(time)}</span>,
    },
  ],
  narrowCount: 4,
  useNotes: () => undefined,
  actions: [DELETE_APP],
  sumOf: () => '',
  detail: AppDetail,
  picked: new Map(),
}

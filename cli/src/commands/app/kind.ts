/** Defines the table columns and detail view of running app instances. */
import { type App, appPhaseToJSON } from '@keelson/shared/api'
import { age, enumLabel, timeAndAge, toneOf } from '../../output/index.ts'
import { describeConditions, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

const phaseOf = ({ status }: App) => enumLabel(appPhaseToJSON(status?.phase ?? 0), 'APP_PHASE_')

/** "tenant-shop/Postgres/db": names are unique in a namespace, among those of one kind. */
export function qualifiedAppName({ meta }: App): string {
  const { kind = '', namespace = '' } = meta?.kubernetes ?? {}
  return `${namespace}/${kind}/${meta?.name ?? ''}`
}

/** The app's progress, followed by its warnings. */
export function messageOf({ status }: App): string {
  const shown = status?.conditions.filter(({ type }) => type === 'Ready' || type === 'Warning')
  return (shown ?? []).flatMap(({ message }) => message || []).join('; ')
}

/** How apps are shown. */
export const appKind: Kind<App> = {
  singular: 'app',
  plural: 'apps',
  id: qualifiedAppName,
  columns: (nowMs) => [
    { title: 'APP', cell: qualifiedAppName },
    {
      title: 'PHASE',
      cell: phaseOf,
      tone: (phase) => (phase === 'Blocked' ? 'bad' : toneOf(phase)),
    },
    { title: 'VERSION', cell: ({ status }) => status?.version ?? '' },
    { title: 'STORAGE', cell: ({ status }) => status?.storage ?? '' },
    { title: 'BACKUP', cell: ({ status }) => age(status?.lastBackupAt, nowMs) },
    { title: 'TESTS', cell: ({ status }) => status?.testStatus ?? '' },
    { title: 'MESSAGE', cell: messageOf },
    ...metaColumns<App>(nowMs),
  ],
  describe(app, to, nowMs) {
    const { meta, spec, status } = app
    to.fields([
      ['App', qualifiedAppName(app)],
      ['Tenant', meta?.tenant ?? ''],
      ['Phase', phaseOf(app)],
      ['Version', status?.version ?? ''],
      ['Storage', status?.storage ?? ''],
      ['Last backup', timeAndAge(status?.lastBackupAt, nowMs)],
      ['Archive', status?.archive ?? ''],
      ['Recoverable since', timeAndAge(status?.recoverableSince, nowMs)],
      ['Test status', status?.testStatus ?? ''],
      ['Endpoints', status?.endpoints.join(', ') ?? ''],
      ['Secrets', status?.secrets.join(', ') ?? ''],
      ['Spec', spec],
      ...lifeFields(meta, nowMs),
    ])
    describeConditions(to, status?.conditions ?? [], nowMs)
  },
}

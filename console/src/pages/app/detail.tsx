/** The detail panel of a managed app. */
import type { App } from '@keelson/shared/model'
import { getApp } from '@keelson/shared/web'
import { ActionButtons, DELETE_APP, EditAppButton } from '../../actions/index.ts'
import { Facts, QueryView, Section, Table } from '../../components/index.ts'
import { useEvents, useQuery } from '../../data/index.ts'
import { ago, countWithNoun, formatDateTime } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { AppBackups } from '../backup/index.ts'
import { Detail, History } from '../resource-list/index.ts'
import { Usage } from '../tenant/usage.tsx'
import { Secrets } from './secrets.tsx'
import { appStatusLabel } from './state.ts'

/** Kubernetes does not notify the coordinator of changes. */
const LOOK = { everyMs: 5_000 }

/** The chosen app: "tenant-shop/Postgres/db". */
export function AppDetail({ name: place }: { readonly name: string }) {
  const [namespace = '', kind = '', name = ''] = place.split('/')
  const answer = useQuery(getApp, { kind, namespace, name }, LOOK)
  const app = answer.value?.app
  return (
    <Detail page="apps" name={`${kind} ${name}`} said={app && appStatusLabel(app)}>
      <QueryView of={answer}>{({ app }) => app && <Parts id={place} of={app} />}</QueryView>
      <History of={useEvents(8, `app/${place}`)} />
    </Detail>
  )
}

/** Ready has to hold; whatever else holds is something to know. */
const notesOn = ({ status }: App) =>
  status.conditions.filter(
    (one) => one.message !== '' && (one.type === 'Ready') !== (one.status === 'True'),
  )

function Parts({ id, of: app }: { readonly id: string; readonly of: App }) {
  const { archive, endpoints, lastBackupAt, objects, secrets, storage, version } = app.status
  const { recoverableSince } = app.status
  const { tenant } = app.meta
  return (
    <>
      {notesOn(app).map(({ message, type }) => (
        <p key={type} class="note warn">
          {message}
        </p>
      ))}
      <div class="actions">
        <EditAppButton of={app} />
        <ActionButtons actions={[DELETE_APP]} rows={[app]} noun="app" small />
      </div>
      <Facts
        of={[
          ['Tenant', tenant ? <a href={routeHref('tenants', tenant)}>{tenant}</a> : 'operator'],
          ['Version', version || '–'],
          ['Test status', app.status.testStatus ?? '–'],
          ['Disks', storage || '–'],
          [
            'Last backup to S3',
            lastBackupAt === undefined
              ? 'none'
              : `${formatDateTime(lastBackupAt)} UTC, ${ago(lastBackupAt)}`,
          ],
          ['Archive', archive ?? '–'],
          [
            'Recoverable since',
            recoverableSince === undefined ? '–' : `${formatDateTime(recoverableSince)} UTC`,
          ],
          [
            'Endpoints',
            endpoints.length === 0
              ? 'none yet'
              : endpoints.map((one) => (
                  <div key={one} class="mono">
                    {one}
                  </div>
                )),
          ],
        ]}
      />
      <Secrets of={app} names={secrets} />
      <AppBackups id={id} of={app} />
      {tenant && <Usage of={tenant} app={id} />}
      {objects.length > 0 && (
        <Section title="Resources" note={countWithNoun(objects.length, 'object')}>
          <Table
            caption="Kubernetes objects"
            columns={[
              ['Kind', ({ kind }) => kind],
              ['Name', ({ name }) => <span class="mono">{name}</span>],
            ]}
            rows={objects}
          />
        </Section>
      )}
    </>
  )
}

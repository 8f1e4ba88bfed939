/** The detail panel of a managed app. */
import type { App } from '@keelson/shared/model'
import { getApp } from '@keelson/shared/web'
import { ActionButtons, ChangeApp, DELETE_APP } from '../../actions/index.ts'
import { to } from '../../address.ts'
import { useAnswer, useEvents } from '../../data/index.ts'
import { ago, many, moment } from '../../format.ts'
import { Answered, Facts, Section, Table } from '../../parts/index.ts'
import { Detail, History } from '../listed/index.ts'
import { Secrets } from './secrets.tsx'
import { appSaid } from './state.ts'

/** Kubernetes does not notify the coordinator of changes. */
const LOOK = { everyMs: 5_000 }

/** The chosen app: "tenant-shop/Postgres/db". */
export function AppDetail({ name: place }: { readonly name: string }) {
  const [namespace = '', kind = '', name = ''] = place.split('/')
  const answer = useAnswer(getApp, { kind, namespace, name }, LOOK)
  const app = answer.value?.app
  return (
    <Detail page="apps" name={`${kind} ${name}`} said={app && appSaid(app)}>
      <Answered of={answer}>{({ app }) => app && <Parts of={app} />}</Answered>
      <History of={useEvents(8, `app/${place}`)} />
    </Detail>
  )
}

/** Ready has to hold; whatever else holds is something to know. */
const notesOn = ({ status }: App) =>
  status.conditions.filter(
    (one) => one.message !== '' && (one.type === 'Ready') !== (one.status === 'True'),
  )

function Parts({ of: app }: { readonly of: App }) {
  const { endpoints, lastBackupAt, objects, secrets, storage, version } = app.status
  const { tenant } = app.meta
  return (
    <>
      {notesOn(app).map(({ message, type }) => (
        <p key={type} class="note warn">
          {message}
        </p>
      ))}
      <div class="actions">
        <ChangeApp of={app} />
        <ActionButtons actions={[DELETE_APP]} rows={[app]} noun="app" small />
      </div>
      <Facts
        of={[
          ['Tenant', tenant ? <a href={to('tenants', tenant)}>{tenant}</a> : 'operator'],
          ['Version', version || '–'],
          ['Disks', storage || '–'],
          [
            'Last backup',
            lastBackupAt === undefined
              ? 'none'
              : `${moment(lastBackupAt)} UTC, ${ago(lastBackupAt)}`,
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
      {objects.length > 0 && (
        <Section title="Resources" note={many(objects.length, 'object')}>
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

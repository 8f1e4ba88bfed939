/**
 * Controls that create and edit apps. Their forms come from the app's schema and load on demand.
 */
import type { App } from '@keelson/shared/model'
import { type ApiCallError, callApi, getApp, getAppKind, listAppKinds } from '@keelson/shared/web'
import { useState } from 'preact/hooks'
import { Dialog, State, toast } from '../components/index.ts'
import { type Named, useIdentity, useQuery, whyForbidden } from '../data/index.ts'
import type { Action } from './action.ts'
import { appRequestFields, createAppAction, editAppAction } from './app.ts'
import { openAction } from './open.tsx'

interface Form<Row extends Named> {
  readonly action: Action<Row>
  readonly row: Row
}

/** Opens a form once it has loaded. */
function openForm<Row extends Named>(form: Promise<Form<Row>>): void {
  form.then(
    ({ action, row }) => openAction({ action, rows: [row], noun: 'app', onClose: () => undefined }),
    (error: ApiCallError) => toast(error.message),
  )
}

/** New kinds are rare, but a disconnected Kubernetes layer should be reported promptly. */
const LOOK_MS = 10_000

/** Lists the app kinds that can be created. */
export function CreateAppMenu() {
  const who = useIdentity().value
  const { error, value } = useQuery(listAppKinds, {}, { everyMs: LOOK_MS })
  const [isChoosing, setChoosing] = useState(false)

  const load = async (kind: string): Promise<Form<Named>> => {
    const { appKind } = await callApi(getAppKind, { kind })
    return {
      action: createAppAction(appKind!, who?.tenant ?? 'root'),
      row: { meta: { name: kind } },
    }
  }

  if (error && value) return <State tone="warn">Showing stale data: {error.message}</State>
  if (!value) return null

  const hindrance = whyForbidden(who, 'ApplyApp')
  const kinds = value.appKinds.filter(({ forTenants }) => forTenants || who?.tenant === undefined)
  return (
    <>
      <button
        type="button"
        class="button order"
        aria-disabled={hindrance !== undefined}
        title={hindrance}
        onClick={() => setChoosing(hindrance === undefined)}
      >
        New app…
      </button>
      {isChoosing && (
        <Dialog kind="deed wide-form" label="New app" onClose={() => setChoosing(false)}>
          <form method="dialog">
            <h2>New app</h2>
            <ul class="app-kinds">
              {kinds.map(({ description, kind }) => (
                <li key={kind}>
                  <button type="submit" class="button" onClick={() => openForm(load(kind))}>
                    {kind}…
                  </button>
                  <span class="dim">{description}</span>
                </li>
              ))}
            </ul>
          </form>
        </Dialog>
      )}
    </>
  )
}

/** Edits an app. Its spec may contain passwords, so it is fetched only on demand. */
export function EditAppButton({ of }: { readonly of: App }) {
  const hindrance = whyForbidden(useIdentity().value, 'ApplyApp')

  const load = async (): Promise<Form<App>> => {
    const named = appRequestFields(of)
    const [{ app }, { appKind }] = await Promise.all([
      callApi(getApp, { ...named, withSpec: true }),
      callApi(getAppKind, { kind: named.kind }),
    ])

    return { action: editAppAction(appKind!), row: app! }
  }

  return (
    <button
      type="button"
      class="button small"
      aria-disabled={hindrance !== undefined}
      title={hindrance}
      onClick={() => hindrance === undefined && openForm(load())}
    >
      Change…
    </button>
  )
}

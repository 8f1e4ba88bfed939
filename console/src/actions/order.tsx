/** Forms whose fields the kind of an app has: they come when somebody asks for them. */
import type { App } from '@keelson/shared/model'
import { ask, getApp, getAppKind, listAppKinds, type Refusal } from '@keelson/shared/web'
import { useState } from 'preact/hooks'
import { type Named, useAnswer, useIdentity, whyNot } from '../data/index.ts'
import { State, toast } from '../parts/index.ts'
import type { Action } from './action.ts'
import { appNamed, changeOf, orderOf } from './app.ts'
import { ActionDialog } from './dialog.tsx'

interface Form<Row extends Named> {
  readonly action: Action<Row>
  readonly row: Row
}

/** A form that is not there until `load` has brought it. */
function useForm<Row extends Named, Asked>(load: (asked: Asked) => Promise<Form<Row>>) {
  const [form, setForm] = useState<Form<Row>>()
  const open = (asked: Asked) =>
    load(asked).then(setForm, (error) => toast((error as Refusal).message))
  const close = () => setForm(undefined)
  const dialog = form && (
    <ActionDialog action={form.action} rows={[form.row]} noun="app" onClose={close} />
  )
  return { dialog, open }
}

/** New kinds come seldom; a layer that went away is told of soon. */
const LOOK_MS = 10_000

/** A list of what can be ordered. */
export function OrderApp() {
  const who = useIdentity().value
  const { error, value } = useAnswer(listAppKinds, {}, { everyMs: LOOK_MS })
  const { dialog, open } = useForm(async (kind: string) => {
    const { appKind } = await ask(getAppKind, { kind })
    return { action: orderOf(appKind!, who?.tenant ?? 'root'), row: { meta: { name: kind } } }
  })
  if (error && value) return <State tone="warn">Showing stale data: {error.message}</State>
  if (!value) return null
  const hindrance = whyNot(who, 'ApplyApp')
  const kinds = value.appKinds.filter(({ forTenants }) => forTenants || who?.tenant === undefined)
  return (
    <>
      <select
        class="order"
        aria-label="Create an app"
        disabled={hindrance !== undefined}
        title={hindrance}
        value=""
        onChange={(event) => {
          void open(event.currentTarget.value)
          event.currentTarget.value = ''
        }}
      >
        <option value="">Create an app…</option>
        {kinds.map(({ description, kind }) => (
          <option key={kind} value={kind} title={description}>
            {kind}
          </option>
        ))}
      </select>
      {dialog}
    </>
  )
}

/** Changes an app: what it was ordered as may have passwords in it, and is asked for only now. */
export function ChangeApp({ of }: { readonly of: App }) {
  const hindrance = whyNot(useIdentity().value, 'ApplyApp')
  const { dialog, open } = useForm(async (named: ReturnType<typeof appNamed>) => {
    const [{ app }, { appKind }] = await Promise.all([
      ask(getApp, { ...named, withSpec: true }),
      ask(getAppKind, { kind: named.kind }),
    ])
    return { action: changeOf(appKind!), row: app! }
  })
  return (
    <>
      <button
        type="button"
        class="button small"
        aria-disabled={hindrance !== undefined}
        title={hindrance}
        onClick={() => hindrance === undefined && open(appNamed(of))}
      >
        Change…
      </button>
      {dialog}
    </>
  )
}

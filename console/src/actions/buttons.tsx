/** What can be done with the things at hand; what cannot says why. */
import { useState } from 'preact/hooks'
import { useIdentity, whyNot } from '../data/index.ts'
import { toast } from '../parts/index.ts'
import type { Action, Managed } from './action.ts'
import { ActionDialog } from './dialog.tsx'

/** More are behind a menu. */
const SHOWN = 4

export function ActionButtons<Row extends Managed>({
  actions,
  noun,
  rows,
  onDone,
  small = false,
}: {
  readonly actions: readonly Action<Row>[]
  readonly rows: readonly Row[]
  readonly noun: string
  readonly small?: boolean
  readonly onDone?: () => void
}) {
  const who = useIdentity().value
  const [chosen, choose] = useState<Action<Row>>()
  const hindranceOf = (action: Action<Row>) => {
    if (action.isForOne && rows.length > 1) return `One ${noun} at a time`
    const there = action.isElsewhere && rows.find(({ meta }) => meta.kubernetes !== undefined)
    if (there) return `${there.meta.name} is managed by Kubernetes: edit it there`
    return whyNot(who, action.method)
  }
  const take = (action: Action<Row> | undefined) => {
    const hindrance = action && hindranceOf(action)
    if (hindrance === undefined) choose(action)
    else toast(hindrance)
  }
  const more = actions.slice(SHOWN)
  return (
    <div class="actions">
      {actions.slice(0, SHOWN).map((action) => {
        const hindrance = hindranceOf(action)
        return (
          <button
            key={action.title}
            type="button"
            class={`button ${small ? 'small' : ''}`}
            aria-disabled={hindrance !== undefined}
            title={hindrance}
            onClick={() => take(action)}
          >
            {action.title}…
          </button>
        )
      })}
      {more.length > 0 && (
        <select
          aria-label="More actions"
          class={small ? 'small' : ''}
          value=""
          onChange={(event) => {
            take(more.find(({ title }) => title === event.currentTarget.value))
            event.currentTarget.value = ''
          }}
        >
          <option value="">More…</option>
          {more.map((action) => (
            <option key={action.title} value={action.title}>
              {action.title}…
            </option>
          ))}
        </select>
      )}
      {chosen && (
        <ActionDialog
          action={chosen}
          rows={rows}
          noun={noun}
          onClose={(isDone) => {
            choose(undefined)
            if (isDone) onDone?.()
          }}
        />
      )}
    </div>
  )
}

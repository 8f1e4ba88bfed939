/** What can be done with the things at hand; what cannot says why. */
import { useIdentity, whyNot } from '../data/index.ts'
import { toast } from '../parts/index.ts'
import type { Action, Managed } from './action.ts'
import { openAction } from './open.tsx'

/** More are behind a menu. */
const SHOWN = 4

export function ActionButtons<Row extends Managed>({
  actions,
  noun,
  rows,
  onDone,
  small = false,
  shown = SHOWN,
}: {
  readonly actions: readonly Action<Row>[]
  readonly rows: readonly Row[]
  readonly noun: string
  readonly small?: boolean
  /** How many actions get a button. */
  readonly shown?: number
  readonly onDone?: () => void
}) {
  const who = useIdentity().value
  const hindranceOf = (action: Action<Row>) => {
    if (action.isForOne && rows.length > 1) return `One ${noun} at a time`
    const there = action.isElsewhere && rows.find(({ meta }) => meta.kubernetes !== undefined)
    if (there) return `${there.meta.name} is managed by Kubernetes: edit it there`
    return whyNot(who, action.method)
  }
  const take = (action: Action<Row> | undefined) => {
    if (!action) return
    const hindrance = hindranceOf(action)
    if (hindrance === undefined)
      openAction({ action, rows, noun, onClose: (isDone) => isDone && onDone?.() })
    else toast(hindrance)
  }
  const offered = actions.filter(({ appliesTo }) => !appliesTo || rows.some(appliesTo))
  const more = offered.slice(shown)
  return (
    <div class="actions">
      {offered.slice(0, shown).map((action) => {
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
    </div>
  )
}

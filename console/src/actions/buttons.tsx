/** Action buttons for the selected resources. A disabled button gives the reason. */

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { toast } from '../components/index.ts'
import { useIdentity, whyForbidden } from '../data/index.ts'
import { type Action, isDestructive, type Managed } from './action.ts'
import { openAction } from './open.tsx'

/** The others are behind the More button. */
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
  const [isExpanded, setExpanded] = useState(false)

  const hindranceOf = (action: Action<Row>) => {
    if (action.isForOne && rows.length > 1) return `One ${noun} at a time`

    const there = action.isElsewhere && rows.find(({ meta }) => meta.kubernetes !== undefined)
    if (there) return `${there.meta.name} is managed by Kubernetes: edit it there`
    return whyForbidden(who, action.method)
  }

  const take = (action: Action<Row>) => {
    const hindrance = hindranceOf(action)
    if (hindrance === undefined) {
      openAction({ action, rows, noun, onClose: (isDone) => isDone && onDone?.() })
    } else {
      toast(hindrance)
    }
  }

  const offered = actions.filter(({ appliesTo }) => !appliesTo || rows.some(appliesTo))
  const others = offered.slice(shown)

  const buttonOf = (action: Action<Row>): JSX.Element => {
    const hindrance = hindranceOf(action)
    return (
      <button
        key={action.title}
        type="button"
        class={`button ${small ? 'small' : ''} ${isDestructive(action) ? 'destructive' : ''}`}
        aria-disabled={hindrance !== undefined}
        title={hindrance}
        onClick={() => take(action)}
      >
        {action.title}…
      </button>
    )
  }

  return (
    <div class="actions">
      {offered.slice(0, shown).map(buttonOf)}
      {others.length > 0 && (
        <button
          type="button"
          class={`button ${small ? 'small' : ''}`}
          aria-expanded={isExpanded}
          onClick={() => setExpanded(!isExpanded)}
        >
          {isExpanded ? 'Fewer' : 'More'}
        </button>
      )}
      {isExpanded && others.length > 0 && (
        <div class="more-actions">
          <div class="actions">{others.filter((one) => !isDestructive(one)).map(buttonOf)}</div>
          <div class="actions">{others.filter(isDestructive).map(buttonOf)}</div>
        </div>
      )}
    </div>
  )
}

/** Renders a query's loading state, error or value. */
import type { ComponentChildren } from 'preact'
import type { QueryResult } from '../data/index.ts'

/** Renders the value, and keeps the last one if a refetch fails. */
export function QueryView<Value>({
  children,
  computes = false,
  noun = 'resource',
  of: { again, error, isDeleted, value },
}: {
  readonly of: QueryResult<Value>
  /** What the value is, such as "VM". */
  readonly noun?: string
  /** Whether the coordinator has to think about it. */
  readonly computes?: boolean
  readonly children: (value: Value) => ComponentChildren
}) {
  if (value !== undefined) return <>{children(value)}</>
  if (isDeleted) return <p class="note">This {noun} has been deleted.</p>

  if (!error) {
    return <p class={computes ? 'wait computes' : 'wait'}>{computes ? 'Calculating…' : '…'}</p>
  }

  return (
    <div class="refusal" role="alert">
      <p>{error.message}</p>
      {error.lines.map((line) => (
        <p key={line} class="dim">
          {line}
        </p>
      ))}
      <button type="button" class="button small" onClick={again}>
        Try again
      </button>
    </div>
  )
}

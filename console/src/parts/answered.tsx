/** What is shown until an answer is there, and when there is none. */
import type { ComponentChildren } from 'preact'
import type { Answer } from '../data/index.ts'

/** Draws the value. What was there stays when it cannot be asked anew. */
export function Answered<Value>({
  children,
  computes = false,
  of: { again, error, value },
}: {
  readonly of: Answer<Value>
  /** Whether the coordinator has to think about it. */
  readonly computes?: boolean
  readonly children: (value: Value) => ComponentChildren
}) {
  if (value !== undefined) return <>{children(value)}</>
  if (!error)
    return <p class={computes ? 'wait computes' : 'wait'}>{computes ? 'Calculating…' : '…'}</p>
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

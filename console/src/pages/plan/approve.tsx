/** The button that starts the displayed plan, until the plan expires on the coordinator. */
import { serverNow } from '@keelson/shared/web'
import type { ComponentChildren } from 'preact'
import { Action, State } from '../../components/index.ts'
import { duration } from '../../format.ts'

export function ApprovePlanButton({
  again,
  children,
  expiresAt,
  run,
  why,
}: {
  readonly children: string
  readonly run: () => Promise<ComponentChildren>
  readonly expiresAt: number | undefined
  /** Recomputes the plan. */
  readonly again: () => void
  readonly why?: string | undefined
}) {
  const leftMs = (expiresAt ?? Number.POSITIVE_INFINITY) - serverNow()
  const isOver = leftMs <= 0
  return (
    <>
      {expiresAt !== undefined && (
        <State tone="hold">{isOver ? 'Expired' : `Valid for ${duration(leftMs)}`}</State>
      )}
      <button type="button" class="button" onClick={again}>
        Plan again
      </button>
      <Action isMain run={run} why={isOver ? 'the plan has expired' : why}>
        {children}
      </Action>
    </>
  )
}

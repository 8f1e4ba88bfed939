/** Shows the moves of a node or disk drain, and waits for it to finish. */
import type { DrainBlocker, DrainStep } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Column, describe, duration, size, timestamp, type View } from '../output/index.ts'
import type { Session } from '../verb/index.ts'
import { waitForOperation } from './operation/index.ts'

/** What the answers to all drains have. */
export interface Drain {
  readonly operation: string
  readonly steps: readonly DrainStep[]
  readonly blockers: readonly DrainBlocker[]
  readonly copyBytes: bigint
  /** Of a dry run that can be carried out as it is. */
  readonly planId?: string | undefined
  readonly expiresAt?: Date | undefined
  readonly maintenanceUntil?: Date | undefined
  readonly durationMs?: bigint | undefined
  readonly durationAssumed?: boolean | undefined
}

/** The moves and what cannot leave, for a subject such as "node/n1". */
export function drainView(subject: string, drain: Drain, json: unknown, dryRun: boolean): View {
  const { blockers, copyBytes, expiresAt, operation, planId, steps } = drain
  return {
    json,
    names: [operation === '' ? subject : `operation/${operation}`],
    human({ paint, wide }) {
      const to = describe(paint, wide)
      to.table(stepColumns, steps)

      for (const warning of steps.flatMap((step) => step.warning ?? [])) {
        to.line(`Warning: ${warning}`)
      }

      if (blockers.length > 0) {
        to.section('Cannot be moved:', (inner) => inner.table(blockerColumns, blockers))
      }

      const what = steps.length === 0 ? 'nothing to move' : `${steps.length} to move`
      const bytes = copyBytes === 0n ? '' : `, ${size(copyBytes)} to copy`
      to.line(`${subject}: ${what}${bytes}${operation === '' ? '' : ` (${operation})`}`)

      if (drain.durationMs !== undefined) {
        const basis = drain.durationAssumed ? 'at assumed speeds' : 'based on recent moves'
        to.line(`Estimated duration: ${duration(Number(drain.durationMs))}, ${basis}.`)
      }

      if (drain.maintenanceUntil) {
        to.line(`Replicas stay, and are not rebuilt before ${timestamp(drain.maintenanceUntil)}.`)
      }

      if (dryRun) to.line('Dry run: nothing was changed.')

      if (planId !== undefined) {
        to.line(`--plan ${planId} runs exactly this plan; it expires at ${timestamp(expiresAt)}.`)
      }

      return to.text()
    },
  }
}

/** Waits until it is over if that is wanted; raises FAILED_PRECONDITION if something stays. */
export async function finishDrain(
  session: Session,
  subject: string,
  { blockers, maintenanceUntil, operation }: Drain,
  waits: boolean,
): Promise<void> {
  if (waits && operation !== '') {
    await waitForOperation(session, operation)

    if (blockers.length === 0) {
      session.progress.note(`${subject} is ${maintenanceUntil ? 'in maintenance mode' : 'empty'}`)
    }
  }

  if (blockers.length === 0) return

  const name = subject.slice(subject.indexOf('/') + 1)
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `${blockers.length} resources cannot be moved off ${name}`,
    {
      reason: 'breaks-redundancy',
    },
  )
}

const stepColumns: readonly Column<DrainStep>[] = [
  { title: 'SUBJECT', cell: ({ subject }) => subject },
  { title: 'TO', cell: ({ toNode }) => toNode },
  { title: 'COPY', cell: ({ copyBytes }) => (copyBytes ? size(copyBytes) : ''), right: true },
]

const blockerColumns: readonly Column<DrainBlocker>[] = [
  { title: 'SUBJECT', cell: ({ subject }) => subject },
  { title: 'WHY', cell: ({ reason }) => reason },
]

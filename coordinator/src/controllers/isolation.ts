/** Keeps a record that a controller cannot process from blocking the other records. */
import { errorChain } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import type { Command } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'

/** What isolation needs from a controller's parts. */
export interface IsolationDeps {
  readonly pipeline: Pick<Pipeline, 'settled' | 'submit'>
  /** Called for a record that is skipped, such as "vm/web". Without it the error is thrown. */
  readonly onSkip?: (subject: string, error: unknown) => void
}

function skip({ onSkip }: IsolationDeps, subject: string, error: unknown): void {
  if (!onSkip) throw error

  onSkip(subject, error)
}

/** Does the work for one record. Only a failure of the store ends the pass. */
export async function isolate(
  deps: IsolationDeps,
  subject: string,
  work: () => Promise<unknown>,
): Promise<void> {
  try {
    await work()
  } catch (error) {
    await deps.pipeline.settled()
    skip(deps, subject, error)
  }
}

/** Reads something about one record; undefined if that throws. */
export function tryInspectRecord<T>(
  deps: IsolationDeps,
  subject: string,
  read: () => T,
): T | undefined {
  try {
    return read()
  } catch (error) {
    skip(deps, subject, error)
    return undefined
  }
}

/** How items become commands. */
export interface BatchOptions<T> {
  /** Most items in one command. */
  readonly size: number
  readonly signal?: AbortSignal
  subjectOf(item: T): string
  commandOf(items: readonly T[]): Command
}

/**
 * Submits items in batches. A batch that exceeds the bytes or writes of a transaction, or holds a
 * bad record, is refused before anything is written; it is halved until the rest goes through.
 * Returns false if an item was skipped.
 */
export async function submitInBatches<T>(
  deps: IsolationDeps,
  items: readonly T[],
  batching: BatchOptions<T>,
): Promise<boolean> {
  const { commandOf, signal, size, subjectOf } = batching
  let isComplete = true
  for (let from = 0; from < items.length && !signal?.aborted; from += size) {
    const batch = items.slice(from, from + size)
    try {
      await deps.pipeline.submit(commandOf(batch))
    } catch (error) {
      await deps.pipeline.settled()
      if (batch.length === 1) skip(deps, subjectOf(batch[0]!), error)

      const halves = { ...batching, size: Math.ceil(batch.length / 2) }
      if (batch.length === 1 || !(await submitInBatches(deps, batch, halves))) isComplete = false
    }
  }

  return isComplete
}

/** Controllers visit large tables in turns, so a skip is reported for longer than one pass. */
const REPORTED_MS = 60_000

/** The records that one controller has skipped lately. */
export interface SkipLog {
  /** Returns whether this is news. */
  add(subject: string, error: unknown): boolean
  /** Called after a pass. */
  expire(): void
  /** Empty if nothing was skipped. */
  summary(): string
}

/** An empty log. */
export function createSkipLog(clock: Clock): SkipLog {
  const skipped = new Map<string, { readonly at: number; readonly cause: string }>()
  return {
    add(subject, error) {
      const cause = errorChain(error)
      const isNews = skipped.get(subject)?.cause !== cause
      skipped.set(subject, { at: clock.now(), cause })
      return isNews
    },
    expire() {
      for (const [subject, { at }] of skipped) {
        if (clock.now() - at > REPORTED_MS) skipped.delete(subject)
      }
    },
    summary() {
      const [first] = skipped
      const others = skipped.size > 1 ? ` and ${skipped.size - 1} more` : ''
      return first ? `skipped ${first[0]}${others}: ${first[1].cause}` : ''
    },
  }
}

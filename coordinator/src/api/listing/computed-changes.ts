/**
 * Adds changes of computed status fields to a watch. They depend on other records, such as a
 * tenant's usage on its volumes, so no write of the watched record announces them.
 */
import { sameData } from '@keelson/shared/model'
import type { Term } from '../term.ts'
import type { WatchedRecord, WatchOptions, WatchStep } from './watch.ts'

const INTERVAL_MS = 2_000

/** `steps`, and periodically a step for each record that `present` now shows differently. */
export async function* withComputedChanges<T extends WatchedRecord>(
  steps: AsyncIterator<WatchStep<T>, void>,
  { clock, pipeline }: Pick<Term, 'clock' | 'pipeline'>,
  { kind, matches, table, takeTurn }: WatchOptions<T>,
  present: (record: T) => unknown,
): AsyncGenerator<WatchStep<T>, void, undefined> {
  /** By UID. A resumed watch starts without any, and so sends each record once. */
  const sent = new Map<string, unknown>()
  let position = 0
  let comparedRevision = 0

  async function* changedRecords(): AsyncGenerator<WatchStep<T>> {
    // Only nodes have fields that come from sessions instead of the state.
    if (position === 0 || (comparedRevision === pipeline.state.revision && kind !== 'node')) return

    await takeTurn?.()
    comparedRevision = pipeline.state.revision
    await pipeline.settled()

    for (const item of [...table.values()]) {
      // A newer record has a step of its own still to come.
      if (item.meta.resourceVersion > position || !matches(item)) continue

      if (!sameData(present(item), sent.get(item.meta.uid))) {
        yield { type: 'Modified', item, resourceVersion: position }
      }
    }
  }

  for await (const next of withTicks(steps, clock)) {
    for await (const step of next === 'tick' ? changedRecords() : [next]) {
      const { item, resourceVersion, type } = step
      position = resourceVersion
      if (item && type === 'Deleted') sent.delete(item.meta.uid)
      else if (item) sent.set(item.meta.uid, present(item))

      yield step
    }
  }
}

/** The values of `source`, and a tick whenever the interval has passed. */
async function* withTicks<T>(
  source: AsyncIterator<T, void>,
  clock: Term['clock'],
): AsyncGenerator<T | 'tick'> {
  let wake = Promise.withResolvers<void>()
  const due = new Set<'tick' | 'value'>()

  const mark = (event: 'tick' | 'value') => (): void => {
    due.add(event)
    wake.resolve()
  }

  function pull(): Promise<IteratorResult<T, void>> {
    const result = source.next()
    result.then(mark('value'), mark('value'))
    return result
  }

  let timer = clock.after(INTERVAL_MS, mark('tick'))
  let pending = pull()
  try {
    for (;;) {
      await wake.promise
      wake = Promise.withResolvers()

      if (due.delete('tick')) {
        yield 'tick'
        timer = clock.after(INTERVAL_MS, mark('tick'))
      }

      if (!due.delete('value')) continue

      const next = await pending
      if (next.done) return

      yield next.value
      pending = pull()
    }
  } finally {
    timer.cancel()
  }
}

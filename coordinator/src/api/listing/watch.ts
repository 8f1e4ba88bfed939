/**
 * Implements watch streams for all resource types: optionally sends the existing resources, then
 * each change.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { ReadonlyTable, RecordKind } from '../../state/index.ts'
import type { Change, Pipeline } from '../../store/commit/index.ts'

/** One step of a watch, before it is encoded. */
export interface WatchStep<T> {
  readonly type: 'Added' | 'Modified' | 'Deleted' | 'Bookmark'
  readonly item: T | undefined
  readonly resourceVersion: number
}

/** What a watch request asks for. */
export interface WatchOptions<T> {
  readonly kind: RecordKind
  readonly table: ReadonlyTable<T>
  /** 0 lists what exists first. */
  readonly resourceVersion: number
  readonly matches: (item: T) => boolean
  readonly signal: AbortSignal
}

/** Streams records of a kind: what exists (if asked for), a bookmark, then every change. */
export async function* watch<T>(
  pipeline: Pipeline,
  options: WatchOptions<T>,
): AsyncGenerator<WatchStep<T>, void, undefined> {
  const { table, matches, signal } = options
  let from = options.resourceVersion
  if (from === 0) {
    // Listing and position are taken in one breath; then both wait until they are durable.
    const existing = table.sortedIds().map((id) => table.get(id)!)
    from = pipeline.state.revision
    await pipeline.settled()
    for (const item of existing)
      if (matches(item)) yield { type: 'Added', item, resourceVersion: from }
  } else if (from > pipeline.state.revision)
    throw new KeelsonError(
      'OUT_OF_RANGE',
      `revision ${from} is in the future, the newest is ${pipeline.state.revision}`,
    )
  yield { type: 'Bookmark', item: undefined, resourceVersion: from }
  for await (const { revision, changes } of pipeline.feed.follow(from, signal))
    for (const change of changes) {
      const step = stepOf(change, options)
      if (step) yield { ...step, resourceVersion: revision }
    }
}

/** A record that comes into or goes out of the selection is added or deleted for this watcher. */
function stepOf<T>(
  change: Change,
  { kind, matches }: WatchOptions<T>,
): Omit<WatchStep<T>, 'resourceVersion'> | undefined {
  if (change.kind !== kind) return undefined
  const before = change.before as T | undefined
  const after = change.value as T | undefined
  const was = before !== undefined && matches(before)
  const is = after !== undefined && matches(after)
  if (is) return { type: was ? 'Modified' : 'Added', item: after }
  return was ? { type: 'Deleted', item: after ?? before } : undefined
}

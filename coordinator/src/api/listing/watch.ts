/**
 * Implements watch streams for all resource types: optionally sends the existing resources, then
 * each change.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { ObjectMeta } from '@keelson/shared/model'
import type { ReadonlyTable, RecordKind } from '../../state/index.ts'
import type { Change, Pipeline } from '../../store/commit/index.ts'

/** A record of any resource kind. */
export interface WatchedRecord {
  readonly meta: ObjectMeta
}

/** One step of a watch, before it is encoded. */
export interface WatchStep<T> {
  readonly type: 'Added' | 'Modified' | 'Deleted' | 'Bookmark'
  readonly item: T | undefined
  /** Resuming from here misses nothing, but can repeat steps. 0 until the listing is complete. */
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
  /** Awaited before periodic work. */
  readonly takeTurn?: (() => Promise<void>) | undefined
}

/** Streams records of a kind: what exists (if asked for), a bookmark, then every change. */
export async function* watch<T extends WatchedRecord>(
  pipeline: Pipeline,
  options: WatchOptions<T>,
): AsyncGenerator<WatchStep<T>, void, undefined> {
  const { table, matches, signal } = options
  let from = options.resourceVersion
  const newest = pipeline.state.revision
  if (from === 0) {
    // Listing and position are taken in one breath; then both wait until they are durable.
    const existing = table.sortedIds().map((id) => table.get(id)!)
    from = newest
    await pipeline.settled()

    for (const item of existing) {
      if (matches(item)) yield { type: 'Added', item, resourceVersion: 0 }
    }
  } else if (from > newest) {
    throw new KeelsonError(
      'OUT_OF_RANGE',
      `revision ${from} is in the future, the newest is ${newest}`,
    )
  }

  yield { type: 'Bookmark', item: undefined, resourceVersion: from }

  let isBehind = from < newest
  for await (const { revision, changes } of pipeline.feed.follow(from, signal)) {
    const steps = changes.flatMap((change) => stepsOf(change, options))
    // A client that resumes in the middle of a transaction must get all of it again.
    for (const [index, step] of steps.entries()) {
      yield { ...step, resourceVersion: index === steps.length - 1 ? revision : revision - 1 }
    }

    // Tells a resumed watch that it has caught up.
    if (isBehind && revision >= newest && steps.length === 0) {
      yield { type: 'Bookmark', item: undefined, resourceVersion: revision }
    }

    isBehind = revision < newest
  }
}

/** A record that comes into or goes out of the selection is added or deleted for this watcher. */
function stepsOf<T extends WatchedRecord>(
  change: Change,
  { kind, matches }: WatchOptions<T>,
): Omit<WatchStep<T>, 'resourceVersion'>[] {
  if (change.kind !== kind) return []

  const before = change.before as T | undefined
  const after = change.value as T | undefined
  const was = before !== undefined && matches(before)
  const is = after !== undefined && matches(after)
  const isSame = before?.meta.uid === after?.meta.uid
  if (was && is && isSame) return [{ type: 'Modified', item: after }]

  const steps: Omit<WatchStep<T>, 'resourceVersion'>[] = []
  if (was) steps.push({ type: 'Deleted', item: isSame ? after : before })
  if (is) steps.push({ type: 'Added', item: after })
  return steps
}

/**
 * A watch cache (like an informer) of one kind of coordinator record or Kubernetes object. One
 * watch keeps it current, so reads are local and waiters learn of changes at once.
 */
import { type ObjectMeta, WatchType } from '@keelson/shared/api'
import { follow } from '@keelson/shared/client'
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'

/** Anything of the coordinator's with a meta. */
export interface Resource {
  readonly meta: ObjectMeta | undefined
}

/** Name of a thing among those of its kind. */
export function resourceKey({ meta }: Resource): string {
  return meta?.name ?? ''
}

/** One step of a watch, whatever is watched. */
export interface MirrorStep<T> {
  readonly type: WatchType
  /** Absent in a bookmark. */
  readonly item: T | undefined
  readonly resourceVersion: bigint
}

/** Where the steps come from. */
export interface MirrorOptions<T> {
  /** Opens the watch; 0 lists what exists first. */
  watch(from: bigint, signal: AbortSignal): AsyncIterable<MirrorStep<T>>
  /** An item's unique key. */
  keyOf(item: T): string
  readonly clock: Clock
  /** Ends it. */
  readonly signal: AbortSignal
  /** Called when the server is lost; the mirror resumes as soon as a server responds. */
  onInterruption(error: KeelsonError): void
}

/** The cached items of one kind. */
export interface Mirror<T> {
  /** All there are, by key. */
  all(): ReadonlyMap<string, T>
  /** Calls the listener with every existing key, then with each added, changed or removed one. */
  onChange(listen: (key: string) => void): void
  /**
   * Registers a new item, so that it is reported even if it is deleted before a broken watch
   * relists.
   */
  expect(key: string): void
  /**
   * The thing of this key as soon as it is as wanted; undefined stands for none. Nothing older than
   * `revision` counts. Raises the reason of the signal.
   */
  until(
    key: string,
    revision: bigint,
    isWanted: (item: T | undefined) => boolean,
    signal: AbortSignal,
  ): Promise<T | undefined>
  /** Resolves when all was listed once. */
  readonly listed: Promise<void>
  /** Settles when the mirror ends, with the error if it failed permanently. */
  readonly ended: Promise<KeelsonError | undefined>
}

/** Begins to watch. */
export function createMirror<T>(options: MirrorOptions<T>): Mirror<T> {
  const listed = Promise.withResolvers<void>()
  /** Each looks again, and leaves when it has seen what it waits for. */
  const waiting = new Set<() => void>()
  const listeners: ((key: string) => void)[] = []
  let items = new Map<string, T>()

  /** A list that is not complete yet. */
  let coming: Map<string, T> | undefined

  /** Made, and not heard of yet. */
  const expected = new Set<string>()
  let revision = -1n

  function take({ item, resourceVersion, type }: MirrorStep<T>): void {
    const { WATCH_TYPE_BOOKMARK, WATCH_TYPE_DELETED } = WatchType
    const key = item && options.keyOf(item)
    const target = coming ?? items
    if (key !== undefined) {
      if (type === WATCH_TYPE_DELETED) target.delete(key)
      else target.set(key, item!)
    }

    let changed = key === undefined ? [] : [key]
    if (coming) {
      if (type !== WATCH_TYPE_BOOKMARK) return

      changed = [...new Set([...items.keys(), ...coming.keys(), ...expected])]
      items = coming
      coming = undefined
      listed.resolve()
    }

    revision = resourceVersion
    for (const one of changed) expected.delete(one)
    for (const look of waiting) look()

    for (const one of changed) {
      for (const listen of listeners) listen(one)
    }
  }

  async function run(): Promise<KeelsonError | undefined> {
    const { clock, signal, watch } = options
    try {
      const steps = follow<MirrorStep<T>>({
        clock,
        from: 0n,
        open: watch,
        patient: true,
        signal,
        position: (step) => step.resourceVersion,
        endsListing: ({ type }) => type === WatchType.WATCH_TYPE_BOOKMARK,
        onListing: () => {
          coming = new Map()
        },
        onInterruption: (error) => options.onInterruption(error),
      })

      for await (const step of steps) take(step)
      return new KeelsonError('UNAVAILABLE', 'the watch stream has ended')
    } catch (error) {
      return signal.aborted ? undefined : KeelsonError.from(error)
    }
  }

  return {
    all: () => items,
    onChange(listen) {
      listeners.push(listen)
      for (const key of items.keys()) listen(key)
    },
    expect(key) {
      if (!items.has(key)) expected.add(key)
    },
    until(key, since, isWanted, signal) {
      return new Promise((resolve, reject) => {
        const leave = () => {
          waiting.delete(look)
          signal.removeEventListener('abort', giveUp)
        }

        const look = () => {
          const item = items.get(key)
          if (revision < since || !isWanted(item)) return

          leave()
          resolve(item)
        }

        const giveUp = () => {
          leave()
          reject(signal.reason)
        }

        if (signal.aborted) return giveUp()

        signal.addEventListener('abort', giveUp)
        waiting.add(look)
        look()
      })
    },
    listed: listed.promise,
    ended: run(),
  }
}

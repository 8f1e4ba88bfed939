/**
 * Persists the recent growth of hardware error counters, so that an agent restart does not make a
 * failing disk look healthy.
 */
import { readFileSync } from 'node:fs'
import { writeFileDurably } from '@keelson/shared/exec'
import { type CounterGrowth, grownWithin, updateCounterGrowth } from '@keelson/shared/hardware'
import type { Clock } from '@keelson/shared/runtime'

/** Counters by name, with their growth in the last day. */
export interface CounterHistory {
  /** Notes the value of a counter. */
  note(name: string, value: number | undefined): void
  /** Records that a condition holds now; `seenWithin` can report it for a week. */
  mark(name: string): void
  /** How much a counter grew within that time; 0 if it is not known. */
  grownWithin(name: string, windowMs: number): number
  /** Whether something was marked within that time. */
  seenWithin(name: string, windowMs: number): boolean
  /** How long a name has been known; 0 for one that is not. */
  knownForMs(name: string): number
  /** Writes the file if something changed; raises what the file system does. */
  save(): Promise<void>
}

/** Marks are renewed after this time, which keeps the file from being written all the time. */
const MARK_MS = 600_000
/** What was not heard of for this long is forgotten: a disk that left, a link that was renamed. */
const FORGOTTEN_MS = 7 * 24 * 3_600_000

interface Entry {
  readonly growth: CounterGrowth
  readonly seenAt: number
}

/** Without a path, the history is kept only in memory. */
export function createCounterHistory(clock: Clock, path?: string): CounterHistory {
  const entries = new Map(path === undefined ? [] : readHistory(path))
  let isChanged = false

  const put = (name: string, growth: CounterGrowth) => {
    if (entries.get(name)?.growth !== growth) isChanged = true

    entries.set(name, { growth, seenAt: clock.now() })
  }

  return {
    note(name, value) {
      if (value !== undefined) {
        put(name, updateCounterGrowth(entries.get(name)?.growth, value, clock.now()))
      }
    },
    mark(name) {
      const now = clock.now()
      const known = entries.get(name)?.growth
      if (known !== undefined && now - known.value < MARK_MS) return put(name, known)

      put(name, { value: now, since: known?.since ?? now, steps: [] })
    },
    grownWithin: (name, windowMs) => grownWithin(entries.get(name)?.growth, windowMs, clock.now()),
    seenWithin: (name, windowMs) => {
      const markedAt = entries.get(name)?.growth.value
      return markedAt !== undefined && clock.now() - markedAt < windowMs
    },
    knownForMs(name) {
      const since = entries.get(name)?.growth.since
      return since === undefined ? 0 : clock.now() - since
    },
    async save() {
      if (path === undefined || !isChanged) return

      isChanged = false
      const now = clock.now()
      const kept = [...entries].filter(([, { seenAt }]) => now - seenAt < FORGOTTEN_MS)
      await writeFileDurably(
        path,
        JSON.stringify({ version: 1, counters: Object.fromEntries(kept) }),
      )
    },
  }
}

/** A file that is missing or damaged costs a day of memory, no more. */
function readHistory(path: string): readonly (readonly [string, Entry])[] {
  try {
    const history = JSON.parse(readFileSync(path, 'utf8')) as {
      version?: number
      counters?: object
    }

    return history.version === 1 ? Object.entries(history.counters ?? {}) : []
  } catch {
    return []
  }
}

/**
 * Filters the feed once for all watches of a tenant. They sleep through the changes of others, so
 * they neither slow those down nor fall behind because of them.
 */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type Commit, createFeed, type Feed } from '../../store/commit/index.ts'
import type { ScheduledContext, Term } from '../term.ts'

/** A tenant that follows the feed. */
export interface FeedReader {
  readonly tenant: string
  /** Reduces a commit to the changes that the tenant sees. */
  readonly filter: (commit: Commit) => Commit
  readonly takeTurn: ScheduledContext['takeTurn']
}

interface SharedFeed {
  readonly feed: Feed
  /** The revision after which it began. */
  readonly start: number
  /** It has every change of the tenant after this revision, which may precede `start`. */
  completeAfter: number
  /** The last revision that it has read, and the last that the tenant could see. */
  lastRead: number
  lastVisible: number
  followers: number
  /** When a follower last left. */
  leftAt: number
}

type Commits = AsyncGenerator<Commit, void, undefined>
type Source = Pick<Term, 'clock' | 'pipeline'>

/** The tenant's own transactions that a watch can be behind. */
const CAPACITY = 2_048
/** How long a feed outlives its last watch, so that the watch can resume. */
const RESUMABLE_MS = 300_000
const SHARED_FEEDS = new WeakMap<Feed, Map<string, SharedFeed>>()

/** As `Feed.follow`. It may skip commits that the tenant cannot see. */
export async function* followAsTenant(
  source: Source,
  reader: FeedReader,
  after: number,
  signal: AbortSignal,
): Commits {
  const { clock, pipeline } = source
  const feeds = SHARED_FEEDS.get(pipeline.feed) ?? new Map<string, SharedFeed>()
  SHARED_FEEDS.set(pipeline.feed, feeds)

  const joinedAt = pipeline.state.revision
  const shared = feeds.get(reader.tenant) ?? startFiltering(source, reader, feeds)
  feeds.set(reader.tenant, shared)
  shared.followers++

  let position = after
  let quietAfter = after

  try {
    while (position < joinedAt && !signal.aborted) {
      try {
        for await (const commit of between(pipeline.feed, position, joinedAt, signal)) {
          const seen = reader.filter(commit)
          position = commit.revision
          if (seen.changes.length > 0) quietAfter = position

          if (position >= shared.start) {
            shared.completeAfter = Math.min(shared.completeAfter, quietAfter)
          }

          yield seen
        }
      } catch (error) {
        const { completeAfter, feed, lastRead, lastVisible, start } = shared
        const isCovered = completeAfter <= position && position < lastRead
        if (!isCode(error, 'OUT_OF_RANGE') || !isCovered) throw error

        // Others have pushed these commits out of the cluster's feed.
        for await (const commit of between(feed, Math.max(position, start), lastVisible, signal)) {
          // The feed may have begun for a deleted tenant of the same name.
          yield reader.filter(commit)
        }

        // An aborted replay is incomplete, and must not be marked as caught up.
        if (signal.aborted) return
        if (lastVisible < lastRead) yield { revision: lastRead, changes: [] }

        position = lastRead
        quietAfter = lastRead
      }
    }

    yield* shared.feed.follow(position, signal)
  } finally {
    shared.followers--
    shared.leftAt = clock.now()
  }
}

async function* between(feed: Feed, after: number, last: number, signal: AbortSignal): Commits {
  if (after >= last) return

  for await (const commit of feed.follow(after, signal)) {
    yield commit
    if (commit.revision >= last) return
  }
}

/** The feed removes itself from `feeds` when it ends. */
function startFiltering(
  { clock, pipeline }: Source,
  reader: FeedReader,
  feeds: Map<string, SharedFeed>,
): SharedFeed {
  const start = pipeline.state.revision
  const feed = createFeed(start, CAPACITY)
  const shared: SharedFeed = {
    feed,
    start,
    completeAfter: start,
    lastRead: start,
    lastVisible: 0,
    followers: 0,
    leftAt: 0,
  }

  const pending: Commit[] = []

  async function forward(): Promise<void> {
    for await (const commit of pipeline.feed.follow(start, new AbortController().signal)) {
      if (shared.followers === 0 && clock.now() - shared.leftAt > RESUMABLE_MS) {
        feeds.delete(reader.tenant)
        return
      }

      const seen = reader.filter(commit)
      shared.lastRead = commit.revision
      if (seen.changes.length === 0) continue

      // Waking the watches takes a turn. Whatever arrives meanwhile is published in the same one.
      shared.lastVisible = commit.revision
      pending.push(seen)
      if (pending.length === 1) void Promise.resolve(reader.takeTurn?.()).then(publish)
    }
  }

  function publish(): void {
    for (const commit of pending.splice(0)) feed.publish(commit)
  }

  forward().catch((error: unknown) => {
    feeds.delete(reader.tenant)
    publish()
    feed.end(KeelsonError.from(error))
  })

  return shared
}

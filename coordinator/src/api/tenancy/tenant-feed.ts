/**
 * Filters the feed once for all watches of a tenant. They sleep through the changes of others, so
 * they neither slow those down nor fall behind because of them.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type Commit, createFeed, type Feed, type Pipeline } from '../../store/commit/index.ts'
import type { ScheduledContext } from '../term.ts'

/** A tenant that follows the feed. */
export interface FeedReader {
  readonly tenant: string
  /** Reduces a commit to the changes that the tenant sees. */
  readonly filter: (commit: Commit) => Commit
  readonly takeTurn: ScheduledContext['takeTurn']
}

interface SharedFeed {
  readonly feed: Feed
  readonly unused: AbortController
  followers: number
}

/** The tenant's own transactions that a watch can be behind. */
const CAPACITY = 2_048
const SHARED_FEEDS = new WeakMap<Feed, Map<string, SharedFeed>>()

/** As `Feed.follow`. Once it has caught up, it skips commits that the tenant cannot see. */
export async function* followAsTenant(
  pipeline: Pipeline,
  reader: FeedReader,
  after: number,
  signal: AbortSignal,
): AsyncGenerator<Commit, void, undefined> {
  const feeds = SHARED_FEEDS.get(pipeline.feed) ?? new Map<string, SharedFeed>()
  SHARED_FEEDS.set(pipeline.feed, feeds)

  const joinedAt = pipeline.state.revision
  const shared = feeds.get(reader.tenant) ?? startFiltering(pipeline, reader)
  feeds.set(reader.tenant, shared)
  shared.followers++

  try {
    if (after < joinedAt) {
      for await (const commit of pipeline.feed.follow(after, signal)) {
        yield reader.filter(commit)
        if (commit.revision >= joinedAt) break
      }
    }
    yield* shared.feed.follow(Math.max(after, joinedAt), signal)
  } finally {
    shared.followers--
    if (shared.followers === 0) {
      shared.unused.abort()
      feeds.delete(reader.tenant)
    }
  }
}

function startFiltering({ feed: whole, state }: Pipeline, reader: FeedReader): SharedFeed {
  const feed = createFeed(state.revision, CAPACITY)
  const unused = new AbortController()
  const pending: Commit[] = []

  async function forward(): Promise<void> {
    for await (const commit of whole.follow(state.revision, unused.signal)) {
      const seen = reader.filter(commit)
      if (seen.changes.length === 0) continue

      // Waking the watches takes a turn. Whatever arrives meanwhile is published in the same one.
      pending.push(seen)
      if (pending.length === 1) void Promise.resolve(reader.takeTurn?.()).then(publish)
    }
  }

  function publish(): void {
    for (const commit of pending.splice(0)) feed.publish(commit)
  }

  forward().catch((error: unknown) => {
    publish()
    feed.end(KeelsonError.from(error))
  })
  return { feed, unused, followers: 0 }
}

/**
 * Keeps a standby's copy of the store up to date, so that it reads only the latest changes when it
 * takes over.
 */
import { backoffMs, type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import type { Change, Page } from '../store.ts'
import { type EtcdClient, withLocalReads } from './client.ts'
import { openEtcdStore } from './etcd.ts'
import { etcdKeyLayout } from './transactions.ts'
import { followEtcd } from './watch.ts'

/** Builds a copy of the records in the representation that its owner uses. */
export interface RecordCopier<T> {
  load(pages: AsyncIterable<Page>): Promise<T>
  /** Applies the changes that led to `revision`. If it raises, the copy is rebuilt. */
  follow(copy: T, changes: readonly Change[], revision: number): void
}

/** A copy that is being kept up to date. */
export interface StandbyCopy<T> {
  /** Revision it shows; 0 while all of it is being read. */
  readonly revision: number
  /** The copy, which goes on changing; undefined while it is being read. */
  read(): T | undefined
  /**
   * Ends the copying, and resolves to the copy once it shows `revision`; to undefined if that takes
   * too long: then the store has to be read.
   */
  take(revision: number): Promise<T | undefined>
  close(): void
}

const RETRY = { initialMs: 100, maximumMs: 5_000 }
/** Reading all of a large store takes longer than this; the last moments do not. */
const CATCH_UP_MS = 1_000

/**
 * Begins to copy. What fails is tried again until the copy is closed. A single member of etcd is
 * enough, so that the copy is there when the others are not.
 */
export function startStandbyCopy<T>(
  etcd: EtcdClient,
  copier: RecordCopier<T>,
  { clock, rng }: { readonly clock: Clock; readonly rng: Rng },
): StandbyCopy<T> {
  const client = withLocalReads(etcd)
  const ended = new AbortController()
  const { signal } = ended
  let known: T | undefined
  let revision = 0
  let moved = Promise.withResolvers<void>()

  function reach(next: number): void {
    revision = next
    moved.resolve()
    moved = Promise.withResolvers()
  }

  async function load(): Promise<{ readonly loaded: T; readonly at: number }> {
    let at = 0
    const store = await openEtcdStore(client, { clock, rng })

    async function* pages() {
      for await (const page of store.range('')) {
        signal.throwIfAborted()
        at = page.revision
        yield page
      }
    }

    return { loaded: await copier.load(pages()).finally(() => store.close()), at }
  }

  async function copy(): Promise<void> {
    const { at, loaded } = await load()
    known = loaded
    reach(at)
    const options = {
      fromRevision: at + 1,
      signal,
      layout: etcdKeyLayout(client.prefix),
      clock,
      rng,
    }

    for await (const commit of followEtcd(client, options)) {
      // Who has taken the copy writes to it alone.
      signal.throwIfAborted()
      copier.follow(loaded, commit.changes, commit.revision)
      reach(commit.revision)
    }
  }

  async function keep(): Promise<void> {
    for (let failures = 0; !signal.aborted;) {
      await copy().catch(() => undefined)
      known = undefined
      revision = 0
      await sleep(clock, backoffMs(++failures, RETRY, rng), signal)
    }
  }

  keep().catch(() => undefined)

  return {
    get revision() {
      return revision
    },
    read: () => (revision === 0 ? undefined : known),
    async take(wanted) {
      const late = sleep(clock, CATCH_UP_MS, signal).then(
        () => true,
        () => true,
      )

      while (revision < wanted) {
        if (await Promise.race([late, moved.promise])) break
      }

      ended.abort()
      return revision === wanted ? known : undefined
    },
    close: () => ended.abort(),
  }
}

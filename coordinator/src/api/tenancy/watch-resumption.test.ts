import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { type Change, createFeed, type Pipeline } from '../../store/commit/index.ts'
import { type FeedReader, followAsTenant } from './tenant-feed.ts'

const SHOP: FeedReader = {
  tenant: 'shop',
  takeTurn: undefined,
  filter: (commit) => ({ ...commit, changes: commit.changes.filter(({ id }) => id === 'shop') }),
}

/** A cluster whose feed keeps four commits. */
function start() {
  const clock = createFakeClock()
  const state = { revision: 0 }
  const feed = createFeed(0, 4)
  const pipeline = { feed, state } as unknown as Pipeline

  async function write(id: string, count: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      feed.publish({ revision: ++state.revision, changes: [{ id } as Change] })
      await new Promise(setImmediate)
    }
  }

  /** The revisions of the tenant's changes, from a watch that ends when it has caught up. */
  async function watch(after: number): Promise<number[]> {
    const { signal } = new AbortController()
    const seen: number[] = []

    for await (const commit of followAsTenant({ clock, pipeline }, SHOP, after, signal)) {
      if (commit.changes.length > 0) seen.push(commit.revision)
      if (commit.revision === state.revision) break
    }

    return seen
  }

  return { clock, watch, write }
}

it('a tenant can resume an interrupted watch within five minutes, no matter how many changes other tenants have made since', async () => {
  const { clock, watch, write } = start()
  await write('shop', 1)
  await write('bank', 2)
  expect(await watch(0)).toEqual([1])

  await write('shop', 2)
  await write('bank', 20)
  expect(await watch(1)).toEqual([4, 5])
  expect(await watch(5)).toEqual([])
  await expect(watch(0), 'revision 1 is gone').rejects.toMatchObject({ reason: 'compacted' })

  await clock.advance(301_000)
  await write('bank', 1)
  await expect(watch(5)).rejects.toMatchObject({ reason: 'compacted' })
})

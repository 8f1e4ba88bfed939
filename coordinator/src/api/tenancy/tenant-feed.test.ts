import { setImmediate } from 'node:timers/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, vi } from 'vitest'
import { type Change, type Commit, createFeed, type Pipeline } from '../../store/commit/index.ts'
import { followAsTenant } from './tenant-feed.ts'

it("a tenant's watches share one filtered change feed, so other tenants' writes cannot make a slow watch expire", async () => {
  const feed = createFeed(0, 2)
  const state = { revision: 0 }

  async function change(id: string): Promise<void> {
    feed.publish({ revision: ++state.revision, changes: [{ id } as Change] })
    await setImmediate()
  }

  const filter = vi.fn(({ changes, revision }: Commit) => ({
    revision,
    changes: changes.filter(({ id }) => id === 'bank'),
  }))

  const reader = { tenant: 'bank', filter, takeTurn: undefined }
  const source = { clock: createFakeClock(), pipeline: { feed, state } as unknown as Pipeline }
  const follow = (): AsyncGenerator<Commit> =>
    followAsTenant(source, reader, 0, new AbortController().signal)

  await change('bank')

  const [slow, other] = [follow(), follow()]
  for (const watch of [slow, other]) expect((await watch.next()).value.revision).toBe(1)

  filter.mockClear()
  for (let count = 0; count < 10; count++) await change('shop')
  expect(filter).toHaveBeenCalledTimes(10)

  await other.return(undefined)
  await change('bank')
  feed.end(new KeelsonError('UNAVAILABLE', 'stopping'))
  expect((await slow.next()).value.revision).toBe(12)
  await expect(slow.next()).rejects.toThrow('stopping')
})

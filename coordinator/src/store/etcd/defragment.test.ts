import { systemClock, systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { createEtcdClient } from './client.ts'
import { defragmentNext } from './defragment.ts'
import { openEtcdStore } from './etcd.ts'
import { startEtcd } from './fixture.ts'

it('defragmentation shrinks a mostly unused etcd database file, but does not run while another etcd member is down', async () => {
  await using etcd = await startEtcd()
  const client = await createEtcdClient({ endpoints: [etcd.endpoint] })
  const degraded = await createEtcdClient({
    endpoints: [etcd.endpoint, `127.0.0.1:${await freePort()}`],
  })

  onTestFinished(client.close)
  onTestFinished(degraded.close)

  const store = await openEtcdStore(client, { clock: systemClock, rng: systemRng })
  const put = (value: string): Promise<unknown> =>
    store.commit({ guards: [], operations: [{ type: 'put', key: 'a', value }] })

  for (let round = 0; round < 8; round++) await put('x'.repeat(500_000))
  await put('kept')
  await store.compact(store.revision)

  async function attempt(): Promise<string | undefined> {
    // etcd counts the freed pages at a later commit.
    await put('kept')
    expect.soft(await defragmentNext(degraded, 1)).toBeUndefined()
    expect.soft(await defragmentNext(client)).toBeUndefined()
    return defragmentNext(client, 3_000_000)
  }

  await expect.poll(attempt).toBe(etcd.endpoint)
  await expect.poll(async () => (await store.status()).sizeBytes).toBeLessThan(1_000_000)
  expect(await store.get('a')).toMatchObject({ value: 'kept' })
  await store.close()
})

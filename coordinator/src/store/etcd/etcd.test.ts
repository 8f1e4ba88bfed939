import { LeaseService } from '@keelson/shared/etcd-api'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { storeConformance } from '../conformance.ts'
import type { Transaction } from '../store.ts'
import { createEtcdClient, type EtcdClient } from './client.ts'
import { campaign, findLeader } from './election.ts'
import { openEtcdStore } from './etcd.ts'
import { openEtcdFixture, startEtcd, type TestEtcd, watchChanges } from './fixture.ts'
import { createSharedStore } from './leader-store.ts'
import { startLeaseThread } from './lease.ts'
import { createLeaseLength } from './lease-length.ts'
import type { RecordCopier } from './standby-copy.ts'

let etcd: TestEtcd
let clients: EtcdClient[] = []
let count = 0
beforeAll(async () => {
  etcd = await startEtcd()
})
afterAll(async () => {
  for (const client of clients) client.close()
  clients = []
  await etcd[Symbol.asyncDispose]()
})

const parts = { clock: systemClock, rng: systemRng }

async function connect(prefix = `/test-${++count}`): Promise<EtcdClient> {
  const client = await createEtcdClient({ endpoints: [etcd.endpoint], prefix })
  clients.push(client)
  return client
}

storeConformance('the etcd engine', async () => openEtcdFixture(await connect()))

const put = (key: string, value = 'x'): Transaction => ({
  guards: [],
  operations: [{ type: 'put', key, value }],
})

describe('two clusters in one etcd', () => {
  it('have independent revisions', async () => {
    const [one, other] = [
      await openEtcdStore(await connect(), parts),
      await openEtcdStore(await connect(), parts),
    ]

    await one.commit(put('a'))
    await other.commit(put('a'))

    const commits = Array.from({ length: 20 }, (_, index) => one.commit(put(`k${index}`)))
    expect(await Promise.all(commits)).toEqual(Array.from({ length: 20 }, (_, index) => index + 2))
    expect(await other.commit(put('b'))).toBe(2)
  })
})

describe('a cluster that two coordinators write to', () => {
  it('accepts commits from the coordinator that opened the store last, and refuses those of the other', async () => {
    const client = await connect()
    const first = await openEtcdStore(client, parts)
    await first.commit(put('a', 'first'))

    const second = await openEtcdStore(client, parts)
    await second.commit(put('a', 'second'))

    const late = first.commit(put('a', 'late'))
    await expect(late).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    await expect(first.commit(put('b'))).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect((await second.get('a'))?.value).toBe('second')
    expect(await second.get('b')).toBeUndefined()
  })
})

describe('a standby coordinator', () => {
  const { signal } = new AbortController()
  const copier: RecordCopier<Map<string, string | undefined>> = {
    async load(pages) {
      const copy = new Map<string, string>()
      for await (const { records } of pages) {
        for (const { key, value } of records) copy.set(key, value)
      }

      return copy
    },
    follow(copy, changes) {
      for (const { key, value } of changes) copy.set(key, value)
    },
  }

  const lead = (client: EtcdClient, name: string) =>
    createSharedStore(client, { ...parts, copier, name, version: '1.0.0' }).lead(signal)

  it('has all records loaded when it takes over', async () => {
    const client = await connect()
    const { store: first } = await lead(client, 'one')
    await first.commit(put('a', 'old'))
    await first.commit(put('b'))

    const next = lead(client, 'two')
    const coordinators = async () => (await first.status()).coordinators
    const standby = { address: 'two', version: '1.0.0', revision: 2 }
    await expect.poll(coordinators).toMatchObject([{ address: 'one' }, standby])
    await first.commit({ guards: [], operations: [{ type: 'delete', key: 'b' }] })
    await first.commit(put('a', 'new'))
    await first.close()

    const { copy, store } = await next
    await store.commit(put('c'))
    expect([...copy!]).toEqual([
      ['a', 'new'],
      ['b', undefined],
    ])
    await store.close()
  })
})

describe('a leader whose main thread is blocked', () => {
  it('renews its lease from another thread', async () => {
    const client = await connect()
    const thread = { endpoints: [etcd.endpoint], prefix: client.prefix }

    // Its own renewals never get through.
    const mute: EtcdClient = {
      ...client,
      follow() {
        throw new Error('held up')
      },
    }

    const { signal } = new AbortController()
    const leaseMs = 600_000
    let skippedMs = 0
    const clock = { ...systemClock, now: () => systemClock.now() + skippedMs }
    const options = { ...parts, clock, name: 'busy', etcd: thread, leaseMs }
    const leading = await campaign(mute, options, signal)

    // The grant has expired by this clock, so only a renewal that etcd confirmed can count.
    skippedMs = leaseMs + 1_000
    await expect.poll(leading.isHeld).toBe(true)
    expect(await findLeader(client)).toBe('busy')
    await leading.resign()
  })

  it('loses its lease if the main thread stays unresponsive', async () => {
    const client = await connect()
    const { ID: lease } = await client.call(LeaseService.leaseGrant, { TTL: 600n, ID: 0n })
    const thread = startLeaseThread({ etcd: { endpoints: [etcd.endpoint] }, lease, leaseMs: 400 })
    const beats = setInterval(thread.beat, 50)
    await expect.poll(thread.ageMs).toBeLessThan(60_000)

    // Renewals continue for longer than the thread would wait without a beat.
    const since = performance.now()
    await expect.poll(() => performance.now() - thread.ageMs()).toBeGreaterThan(since + 1_500)
    clearInterval(beats)
    await expect.poll(thread.ageMs).toBeGreaterThan(2_000)
    await thread.stop()
  })
})

describe('a coordinator that is too slow to keep its etcd lease', () => {
  const { signal } = new AbortController()

  /** A client that records the leases it asks for, and whose first `expiring` end at once. */
  async function starved(expiring: number) {
    const real = await connect()
    const seconds: bigint[] = []

    const call: EtcdClient['call'] = async (method, request, ...rest) => {
      const response = await real.call(method, request, ...rest)
      if (method.path !== LeaseService.leaseGrant.path) return response

      if (seconds.push((request as { TTL: bigint }).TTL) <= expiring) {
        await real.call(LeaseService.leaseRevoke, { ID: (response as { ID: bigint }).ID })
      }

      return response
    }

    return { client: { ...real, call }, seconds }
  }

  it('retries the leader election with a longer lease if its lease expires before it is used', async () => {
    const { client, seconds } = await starved(2)
    const leading = await campaign(client, { ...parts, name: 'slow' }, signal)
    expect(await findLeader(client)).toBe('slow')
    expect(seconds).toEqual([2n, 4n, 8n])
    await leading.resign()
  })

  it('requests longer leases during the ten minutes after it has lost a lease', async () => {
    const client = await connect()
    const clock = createFakeClock()
    const length = createLeaseLength(clock)
    const mute: EtcdClient = {
      ...client,
      follow() {
        throw new Error('held up')
      },
    }

    const leading = await campaign(mute, { ...parts, clock, name: 'slow' }, signal, length)
    await clock.advance(3_000)
    await expect.poll(() => leading.lost.aborted).toBe(true)
    await leading.resign()
    expect(length.nextMs()).toBeGreaterThanOrEqual(4_000)
    await clock.advance(600_000)
    expect(length.nextMs()).toBe(2_000)
  })
})

describe('an etcd that does not answer for a while', () => {
  it('is reported as a problem while a coordinator waits for it', async () => {
    const client = await createEtcdClient({ endpoints: ['127.0.0.1:1'] })
    const stop = new AbortController()
    const reportedError = new Promise((onError) => {
      campaign(client, { ...parts, name: 'c', onError }, stop.signal).catch(() => undefined)
    })

    expect(await reportedError).toMatchObject({ code: 'UNAVAILABLE' })
    stop.abort()
    client.close()
  })

  it('delays commits, but each commit is applied exactly once', async () => {
    const client = await connect()
    const store = await openEtcdStore(client, parts)
    const before = await store.commit(put('a', '0'))
    const changes = collect(client, before + 1, '40')
    const commits: Promise<number>[] = []
    for (let index = 1; index <= 40; index++) commits.push(store.commit(put('a', String(index))))
    etcd.signal('SIGSTOP')
    await new Promise((resolve) => setTimeout(resolve, 7_000))
    etcd.signal('SIGCONT')

    const revisions = await Promise.all(commits)
    expect(revisions).toEqual(revisions.map((_, index) => before + 1 + index))

    const seen = await changes
    expect(seen).toEqual([...new Set(seen)].sort((a, b) => Number(a) - Number(b)))
  })
})

async function collect(
  client: EtcdClient,
  from: number,
  last: string,
): Promise<(string | undefined)[]> {
  const values: (string | undefined)[] = []
  for await (const batch of watchChanges(client, from)) {
    values.push(...batch.map(({ value }) => value))
    if (values.at(-1) === last) break
  }

  return values
}

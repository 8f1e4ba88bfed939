import type { CallContext } from '@keelson/shared/grpc'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, vi } from 'vitest'
import { createRateLimit } from './rate-limit.ts'
import { withScheduling } from './scheduled-calls.ts'
import { createTenantScheduler } from './scheduler.ts'

const ignore = (): void => undefined

function callOf(tenant: string, signal: AbortSignal = new AbortController().signal): CallContext {
  const identity = { kind: 'user', name: 'ada', role: 'admin', tenant }
  return { identity, signal, method: '/keelson.v1.VolumeService/WatchVolumes' } as CallContext
}

it('queued API calls are served round-robin across top-level tenants, and across the child tenants within each', async () => {
  const { takeTurn } = createTenantScheduler(createFakeClock(), 200, ignore, () => 0)!
  const served: string[] = []

  const arrivals = ['shop-a', 'shop-a', 'shop-a', 'shop-b', 'bank', 'bank']
  await Promise.all(arrivals.map((tenant) => takeTurn(tenant).then(() => served.push(tenant))))

  expect(served).toEqual(['shop-a', 'bank', 'shop-b', 'bank', 'shop-a', 'shop-a'])
})

it('after a tenant exceeds its share of CPU time, calls of its child tenants are delayed, but those of other tenants are not', async () => {
  const clock = createFakeClock()
  const onLimited = vi.fn()
  let cpuMs = 0
  const { takeTurn } = createTenantScheduler(clock, 200, onLimited, () => cpuMs)!

  // At a fifth of the thread, 3 s take 15 s to pay, of which the burst covers 10 s.
  await takeTurn('shop')
  cpuMs += 3_000

  const served = vi.fn()
  const waiting = takeTurn('shop-web').then(served)
  await takeTurn('bank')

  await clock.advance(4_900)
  await takeTurn('bank')
  expect(served).not.toHaveBeenCalled()
  expect(onLimited.mock.calls).toEqual([['shop-web']])

  await clock.advance(100)
  await waiting
})

it('an API call that is cancelled while it waits in the queue is never run', async () => {
  const handle = vi.fn()
  const call = withScheduling(handle, false, createTenantScheduler(createFakeClock(), 200, ignore)!)

  await expect(call({}, callOf('shop', AbortSignal.abort()))).rejects.toThrow('aborted')
  expect(handle).not.toHaveBeenCalled()
})

it('a tenant and its child tenants share a limit of 1000 open streams, but each child tenant can always open its first stream', async () => {
  async function* watch(): AsyncGenerator<object> {
    yield {}
  }

  const scheduler = createTenantScheduler(createFakeClock(), 200, ignore, () => 0)!

  async function open(tenant: string): Promise<AsyncGenerator> {
    const stream = withScheduling(watch, true, scheduler)({}, callOf(tenant)) as AsyncGenerator
    await stream.next()
    return stream
  }

  const streams = await Promise.all(
    Array.from({ length: 1_000 }, (_, at) => open(`shop-c${at % 5}`)),
  )

  await expect(open('shop-c0')).rejects.toThrow('limit of 1000 open streams')

  await streams[1]!.return(undefined)
  for (const tenant of ['shop-c0', 'shop-quiet', 'shopping']) await open(tenant)
})

it('a tenant and all its descendant tenants together get the request rate of a single tenant', async () => {
  const clock = createFakeClock()
  const limit = createRateLimit(clock, 10, ignore)
  const stop = new AbortController()
  let admitted = 0

  async function flood(tenant: string): Promise<void> {
    for (;;) {
      await limit(callOf(tenant, stop.signal))
      admitted++
    }
  }

  const floods = Promise.allSettled(['shop', 'shop-a', 'shop-b', 'shop-b-c'].map(flood))
  await clock.advance(1_000)

  const inBurst = admitted
  await clock.advance(20_000)

  expect(admitted - inBurst).toBe(200)
  expect(limit(callOf('shop-quiet'))).toBeUndefined()
  stop.abort()
  await floods
})

it("a tenant's calls are refused if its own rate exceeds the limit, but not because its parent or sibling tenants are busy", async () => {
  const clock = createFakeClock()
  const limit = createRateLimit(clock, 10, ignore)

  // Each sends its burst, and all that may wait.
  const calls = ['shop', 'shop-a', 'shop-b'].flatMap((tenant) =>
    Array.from({ length: 150 }, () => limit(callOf(tenant))),
  )

  expect(() => limit(callOf('shop-b'))).toThrow('exceeds its rate limit')

  await clock.advance(5_000)
  await Promise.all(calls)
})

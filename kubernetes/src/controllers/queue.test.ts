import { KeelsonError } from '@keelson/shared/errors'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createQueue } from './queue.ts'

/** A queue whose looks end when the test says so. */
function setup(concurrency = 2) {
  const clock = createFakeClock({ now: 0 })
  const stop = new AbortController()
  const looks: string[] = []
  const failures: string[] = []
  const under = new Map<string, (end: number | Error | undefined) => void>()
  const queue = createQueue({
    clock,
    concurrency,
    rng: seededRng(1),
    signal: stop.signal,
    turns: () => undefined,
    look(key) {
      looks.push(key)
      return new Promise((resolve, reject) =>
        under.set(key, (end) => (end instanceof Error ? reject(end) : resolve(end))),
      )
    },
    onFailure: (key, { message }, count) => failures.push(`${key} ${message} ${count}`),
  })

  const end = async (key: string, how?: number | Error) => {
    under.get(key)!(how)
    await clock.advance(0)
  }

  return { clock, end, failures, looks, queue, stop }
}

it('a key that is queued several times during its reconcile is reconciled just once more afterwards', async () => {
  const { clock, end, looks, queue } = setup()
  queue.add('a')
  queue.add('a')
  expect(looks).toEqual(['a'])
  queue.add('a')
  queue.add('a')
  expect(looks).toEqual(['a'])
  await end('a')
  await clock.advance(1)
  expect(looks).toEqual(['a', 'a'])
  await end('a')
  await clock.advance(100_000)
  expect(looks).toEqual(['a', 'a'])
})

it('the work queue limits concurrent reconciles, and starts the next waiting key when a reconcile finishes', async () => {
  const { end, looks, queue } = setup()
  for (const key of ['a', 'b', 'c']) queue.add(key)
  expect(looks).toEqual(['a', 'b'])
  await end('b')
  expect(looks).toEqual(['a', 'b', 'c'])
})

it('the work queue retries a failed reconcile after a backoff, or at once if its key is added again', async () => {
  const { clock, end, failures, looks, queue } = setup()
  queue.add('a')

  const full = new KeelsonError('RESOURCE_EXHAUSTED', 'full')
  for (let times = 1; times <= 3; times++) {
    await end('a', full)
    expect(looks).toHaveLength(times)
    await clock.advance(60_000)
  }

  expect(failures).toEqual(['a full 1', 'a full 2', 'a full 3'])
  await end('a', full)
  queue.add('a')
  expect(looks).toHaveLength(5)
  await end('a')
  await clock.advance(600_000)
  expect(looks).toHaveLength(5)
})

it('requeues a key after the requested delay, and reconciles nothing once stopped', async () => {
  const { clock, end, looks, queue, stop } = setup()
  queue.add('a')
  await end('a', 5_000)
  await clock.advance(4_999)
  expect(looks).toHaveLength(1)
  await clock.advance(1)
  expect(looks).toHaveLength(2)
  stop.abort()
  queue.add('b')
  await end('a', 5_000)
  await clock.advance(60_000)
  expect(looks).toHaveLength(2)
})

it('the work queue cancels its timers when it is stopped, so that the process can exit', async () => {
  const { clock, end, queue, stop } = setup()
  queue.add('a')
  await end('a', 60_000)
  expect(clock.nextTimerAt()).toBe(60_000)
  stop.abort()
  expect(clock.nextTimerAt()).toBeUndefined()
})

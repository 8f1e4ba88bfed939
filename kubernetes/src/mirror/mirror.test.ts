import { WatchType } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createMirror, type MirrorStep, type Resource, resourceKey } from './mirror.ts'

interface Thing extends Resource {
  readonly size: number
}

type Step = MirrorStep<Thing>

const { WATCH_TYPE_ADDED, WATCH_TYPE_BOOKMARK, WATCH_TYPE_DELETED } = WatchType
const thing = (name: string, size = 1) => ({ meta: { name }, size }) as Thing
const step = (type: WatchType, revision: number, item?: Thing): Step => ({
  type,
  item,
  resourceVersion: BigInt(revision),
})

/** A coordinator that tells what it is told to, one stream after another. */
function setup() {
  const clock = createFakeClock({ now: 0 })
  const stop = new AbortController()
  const opened: bigint[] = []
  const queue: (Step | KeelsonError)[] = []
  let wake: () => void = () => undefined
  const mirror = createMirror<Thing>({
    clock,
    keyOf: resourceKey,
    signal: stop.signal,
    onInterruption: () => undefined,
    async *watch(from) {
      opened.push(from)

      for (;;) {
        const next = queue.shift()
        if (next instanceof KeelsonError) throw next
        if (next) yield next
        else await new Promise<void>((resolve) => (wake = resolve))
      }
    },
  })

  const tell = async (...steps: (Step | KeelsonError)[]) => {
    queue.push(...steps)
    wake()
    await clock.advance(5_000)
  }

  return { mirror, opened, stop, tell }
}

it('the watch cache exposes items only after the initial listing is complete, and then applies each change', async () => {
  const { mirror, stop, tell } = setup()
  await tell(step(WATCH_TYPE_ADDED, 7, thing('a')))
  expect([...mirror.all().keys()]).toEqual([])
  await tell(step(WATCH_TYPE_BOOKMARK, 7))
  await mirror.listed
  await tell(step(WATCH_TYPE_ADDED, 8, thing('b')), step(WATCH_TYPE_DELETED, 9, thing('a')))
  expect([...mirror.all().keys()]).toEqual(['b'])
  stop.abort()
  await tell(new KeelsonError('CANCELLED', 'stopped'))
  expect(await mirror.ended).toBeUndefined()
})

it('the watch cache drops deleted items when an expired watch forces a new listing', async () => {
  const { mirror, opened, tell } = setup()
  const tooOld = new KeelsonError('OUT_OF_RANGE', 'too old')
  await tell(step(WATCH_TYPE_ADDED, 7, thing('a')), step(WATCH_TYPE_BOOKMARK, 7))
  await tell(
    new KeelsonError('UNAVAILABLE', 'lost'),
    tooOld,
    step(WATCH_TYPE_ADDED, 20, thing('b')),
  )
  expect([...mirror.all().keys()]).toEqual(['a'])
  await tell(step(WATCH_TYPE_BOOKMARK, 20))
  expect([...mirror.all().keys()]).toEqual(['b'])
  expect(opened).toEqual([0n, 7n, 0n])
})

it('the watch cache notifies listeners only once when an item that it was told to expect is missing from repeated listings', async () => {
  const { mirror, tell } = setup()
  const told: string[] = []
  mirror.onChange((key) => told.push(key))
  await tell(step(WATCH_TYPE_BOOKMARK, 7))
  mirror.expect('brief')

  for (const revision of [20, 30]) {
    await tell(new KeelsonError('OUT_OF_RANGE', 'too old'), step(WATCH_TYPE_BOOKMARK, revision))
  }

  expect(told).toEqual(['brief'])
})

it('waiting for a cached item ends only when the condition holds and the cache has reached the minimum revision', async () => {
  const { mirror, tell } = setup()
  const { signal } = new AbortController()
  await tell(step(WATCH_TYPE_ADDED, 7, thing('a')), step(WATCH_TYPE_BOOKMARK, 7))

  const grown = mirror.until('a', 0n, (item) => item?.size === 2, signal)
  let isGone = false
  const gone = mirror.until('b', 9n, (item) => item === undefined, signal)
  void gone.then(() => (isGone = true))
  await tell(step(WATCH_TYPE_ADDED, 8, thing('a', 2)))
  expect(await grown).toMatchObject({ size: 2 })
  expect(isGone).toBe(false)
  await tell(step(WATCH_TYPE_BOOKMARK, 9))
  expect(await gone).toBeUndefined()
})

it('an aborted wait for an item is rejected, and the watch cache stops on an error that cannot be retried', async () => {
  const { mirror, tell } = setup()
  const late = AbortSignal.abort(new KeelsonError('DEADLINE_EXCEEDED', 'late'))
  await expect(mirror.until('a', 0n, () => true, late)).rejects.toThrow('late')
  await tell(new KeelsonError('UNAUTHENTICATED', 'no such token'))
  expect(await mirror.ended).toMatchObject({ code: 'UNAUTHENTICATED' })
})

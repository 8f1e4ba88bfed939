import { describe, expect, it } from 'vitest'
import { KeelsonError } from '../errors/index.ts'
import { createFakeClock } from '../testing/index.ts'
import { type ReconcileLoop, startReconcileLoop } from './reconcile-loop.ts'
import { seededRng } from './rng.ts'

/** A loop with a period of 1 s whose passes do what `pass` does. */
function start(pass: (signal: AbortSignal) => Promise<void> = async () => undefined, rest = 0) {
  const clock = createFakeClock({ now: 0 })
  const startedAt: number[] = []
  const errors: KeelsonError[] = []
  const loop: ReconcileLoop = startReconcileLoop({
    name: 'test',
    clock,
    rng: seededRng(1),
    periodMs: 1_000,
    rest,
    backoff: { initialMs: 100, maximumMs: 400 },
    pass: (signal) => {
      startedAt.push(clock.now())
      return pass(signal)
    },
    onError: (error) => errors.push(error),
  })

  return { clock, loop, startedAt, errors }
}

/** A pass that lasts until it is let go. */
function gate() {
  let waiting: (() => void)[] = []
  return {
    pass: () => new Promise<void>((resolve) => waiting.push(resolve)),
    open() {
      const released = waiting
      waiting = []
      for (const resolve of released) resolve()
    },
  }
}

describe('a reconcile loop', () => {
  it('runs a pass immediately, and then once per period', async () => {
    const { clock, loop, startedAt } = start()
    await clock.advance(2_999)
    expect(startedAt).toEqual([0, 1_000, 2_000])
    await loop.stop()
  })

  it('runs a pass when triggered, and coalesces simultaneous triggers', async () => {
    const { clock, loop, startedAt } = start()
    await clock.advance(300)
    for (let i = 0; i < 5; i++) loop.trigger()
    await clock.advance(999)
    expect(startedAt).toEqual([0, 300])
    await clock.advance(1)
    expect(startedAt, 'the period counts from the last look').toEqual([0, 300, 1_300])
    await loop.stop()
  })

  it('never overlaps passes, and runs again if triggered during a pass', async () => {
    const { pass, open } = gate()
    const { clock, loop, startedAt } = start(pass)
    await clock.advance(5_000)
    loop.trigger()
    loop.trigger()
    await clock.advance(5_000)
    expect(startedAt).toEqual([0])
    expect(loop.status().running).toBe(true)
    open()
    await clock.advance(500)
    expect(startedAt).toEqual([0, 10_000])
    open()
    await clock.advance(999)
    expect(startedAt.length).toBe(2)
    await clock.advance(1)
    expect(startedAt.length).toBe(3)
    open()
    await loop.stop()
  })

  it('pauses after a long pass, however often it is triggered', async () => {
    const { pass, open } = gate()
    const { clock, loop, startedAt } = start(pass, 4)
    await clock.advance(100)
    open()

    for (let i = 0; i < 10; i++) {
      await clock.advance(39)
      loop.trigger()
    }

    expect(startedAt).toEqual([0])
    await clock.advance(10)
    expect(startedAt).toEqual([0, 500])
    open()
    await loop.stop()
  })
})

describe('a failed reconcile pass', () => {
  it('is reported and retried with a backoff that triggers do not shorten', async () => {
    const { clock, loop, startedAt, errors } = start(async () => {
      throw new Error('no')
    })

    await clock.advance(0)
    loop.trigger()
    await clock.advance(3_000)

    const gaps = startedAt.slice(1).map((at, index) => at - startedAt[index]!)
    expect(gaps[0]).toBeGreaterThanOrEqual(50)
    expect(gaps[1]).toBeGreaterThanOrEqual(100)

    for (const gap of gaps.slice(2)) {
      expect(gap).toBeGreaterThanOrEqual(200)
      expect(gap).toBeLessThanOrEqual(400)
    }

    expect(errors.length).toBe(startedAt.length)
    expect(errors[0]).toMatchObject({ code: 'INTERNAL', message: 'test failed' })
    await loop.stop()
  })

  it('keeps its error code and message', async () => {
    const error = new KeelsonError('UNAVAILABLE', 'no store')
    const { clock, loop, errors } = start(async () => {
      throw error
    })

    await clock.advance(0)
    expect(errors).toEqual([error])
    expect(loop.status().lastError).toBe('no store')
    await loop.stop()
  })

  it('has its error and backoff cleared by the next successful pass', async () => {
    let failing = true
    const { clock, loop, startedAt } = start(async () => {
      if (failing) throw new Error('no')
    })

    await clock.advance(1_000)
    failing = false
    await clock.advance(400)
    expect(loop.status().lastError).toBeUndefined()

    const passes = startedAt.length
    await clock.advance(2_000)
    expect(startedAt.length).toBe(passes + 2)
    await loop.stop()
  })
})

describe('stopping a reconcile loop', () => {
  it('aborts the running pass, waits for it, and starts no new pass', async () => {
    const { clock, loop, startedAt, errors } = start(
      (signal) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason))
        }),
    )

    await clock.advance(10)
    await loop.stop()
    loop.trigger()
    await clock.advance(60_000)
    expect(startedAt).toEqual([0])
    expect(errors, 'an abort is no failure').toEqual([])
    expect(loop.status()).toMatchObject({ running: false, passes: 1, lastStartedAt: 0 })
  })

  it('waits for a pass that ignores the abort signal', async () => {
    const { pass, open } = gate()
    const { clock, loop } = start(pass)
    let stopped = false
    const stopping = loop.stop().then(() => {
      stopped = true
    })

    await clock.advance(1_000)
    expect(stopped).toBe(false)
    open()
    await stopping
    expect(clock.nextTimerAt()).toBeUndefined()
  })
})

describe('the status of a reconcile loop', () => {
  it('shows the number of passes, whether a pass is running, and the start and duration of the last pass', async () => {
    const { pass, open } = gate()
    const { clock, loop } = start(pass)
    await clock.advance(250)
    expect(loop.status()).toEqual({
      name: 'test',
      passes: 1,
      running: true,
      lastStartedAt: 0,
      lastDurationMs: undefined,
      lastError: undefined,
    })
    open()
    await clock.advance(0)
    expect(loop.status()).toMatchObject({ running: false, lastDurationMs: 250 })
    await loop.stop()
  })
})

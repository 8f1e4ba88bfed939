import { describe, expect, it, vi } from 'vitest'
import { createFakeClock } from '../testing/index.ts'
import { createSteadyClock, sleep, systemClock } from './clock.ts'

it('a steady clock keeps advancing when the wall clock is set back, and jumps along when the wall clock is set forward', () => {
  let [wallMs, elapsedMs] = [1_000, 0]
  const wall = { ...systemClock, now: () => wallMs, elapsed: () => elapsedMs }
  const clock = createSteadyClock(wall)
  expect(clock.now()).toBe(1_000)
  ;[wallMs, elapsedMs] = [500, 200]
  expect(clock.now()).toBe(1_200)
  ;[wallMs, elapsedMs] = [9_000, 300]
  expect(clock.now()).toBe(9_000)
  ;[wallMs, elapsedMs] = [9_100, 400]
  expect(clock.now()).toBe(9_100)
})

it('a clock timer can wait for months, which is beyond the limit of a Node.js timer', () => {
  vi.useFakeTimers()

  try {
    const days = 24 * 3_600_000
    const fired: string[] = []
    systemClock.after(60 * days, () => fired.push('late'))
    systemClock.after(70 * days, () => fired.push('never')).cancel()
    vi.advanceTimersByTime(60 * days - 1)
    expect(fired).toEqual([])
    vi.advanceTimersByTime(20 * days)
    expect(fired).toEqual(['late'])
  } finally {
    vi.useRealTimers()
  }
})

describe('sleeping', () => {
  it('resolves after the requested duration', async () => {
    const clock = createFakeClock({ now: 0 })
    let woke = 0
    const sleeping = sleep(clock, 100).then(() => {
      woke = clock.now()
    })

    await clock.advance(1_000)
    await sleeping
    expect(woke).toBe(100)
  })

  it('rejects with the abort reason when aborted, and leaves no timer behind', async () => {
    const clock = createFakeClock({ now: 0 })
    const abort = new AbortController()
    const reason = new Error('stopping')
    const sleeping = sleep(clock, 100, abort.signal)
    abort.abort(reason)
    await expect(sleeping).rejects.toBe(reason)
    expect(clock.nextTimerAt()).toBeUndefined()
  })

  it('does not start if the signal is already aborted', async () => {
    const clock = createFakeClock({ now: 0 })
    const reason = new Error('stopped')
    await expect(sleep(clock, 100, AbortSignal.abort(reason))).rejects.toBe(reason)
    expect(clock.nextTimerAt()).toBeUndefined()
  })

  it('ignores an abort after it has finished', async () => {
    const clock = createFakeClock({ now: 0 })
    const abort = new AbortController()
    const sleeping = sleep(clock, 1, abort.signal)
    await clock.advance(1)
    await sleeping
    abort.abort()
    await expect(sleeping).resolves.toBeUndefined()
  })
})

describe('the system clock', () => {
  it('fires a timer unless it is cancelled, and allows cancelling twice', async () => {
    const called: string[] = []
    const cancelled = systemClock.after(0, () => called.push('cancelled'))
    cancelled.cancel()
    cancelled.cancel()
    await new Promise<void>((resolve) => {
      systemClock.after(0, () => {
        called.push('fired')
        resolve()
      })
    })
    expect(called).toEqual(['fired'])
  })
})

it('a timer that is already overdue fires without a warning from Node.js', async () => {
  using warn = vi.spyOn(process, 'emitWarning')
  await new Promise<void>((resolve) => systemClock.after(-5, resolve))
  expect(warn).not.toHaveBeenCalled()
})

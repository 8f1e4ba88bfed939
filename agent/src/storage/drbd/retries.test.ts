import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, vi } from 'vitest'
import { createRetryTracker } from './retries.ts'

it('announces the end of a backoff, unless the step has succeeded meanwhile', async () => {
  const clock = createFakeClock()
  const onDue = vi.fn()
  const tracker = createRetryTracker(clock, seededRng(1), onDue)

  tracker.recordAttempt('promote')
  tracker.recordAttempt('connect')
  tracker.forget('connect')
  expect([tracker.isDue('promote'), tracker.isDue('connect')]).toEqual([false, true])

  await clock.advance(10_000)
  expect(tracker.isDue('promote')).toBe(true)
  expect(onDue).toHaveBeenCalledOnce()
})

import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createThrottle } from './throttle.ts'

it('a throttled task runs immediately, and all requests during its cooldown are coalesced into one more run', async () => {
  const clock = createFakeClock()
  const began = clock.now()
  const acts: number[] = []
  const { ask } = createThrottle(clock, 200, () => acts.push(clock.now() - began))
  for (const waitMs of [10, 10, 1_000, 1_000]) {
    ask()
    await clock.advance(waitMs)
  }

  expect(acts).toEqual([0, 200, 1_020])
})

import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createAnonymousLimit } from './anonymous-limit.ts'

it('the rate limit for anonymous calls counts an IPv6 /64 as one client, and allows calls again at the configured rate', async () => {
  const clock = createFakeClock()
  const limit = createAnonymousLimit(clock, 1, () => undefined)
  for (let host = 0; host < 10; host++) limit(`2001:db8::${host}`)
  expect(() => limit('2001:db8::ff')).toThrow('2001:db8::/64 exceeds')
  limit('2001:db8:0:1::1')
  await clock.advance(1_000)
  limit('2001:db8::ff')
  expect(() => limit('2001:db8::ff')).toThrow('exceeds')
})

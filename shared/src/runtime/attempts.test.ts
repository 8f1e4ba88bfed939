import { expect, it } from 'vitest'
import { KeelsonError } from '../errors/index.ts'
import { createFakeClock } from '../testing/index.ts'
import { attempts, untilAnswered } from './attempts.ts'

const { signal } = new AbortController()

it('makes a last attempt at the deadline, and then throws the last error', async () => {
  const clock = createFakeClock()
  const start = clock.now()
  const call = () => Promise.reject(new KeelsonError('UNAVAILABLE', `at ${clock.now() - start}`))
  const result = untilAnswered(attempts({ clock, signal }, 3_000, 1_000), call, () => {})

  await Promise.all([expect(result).rejects.toThrow('at 3000'), clock.advance(10_000)])
})

it('does not repeat a call that was refused', async () => {
  const call = () => Promise.reject(new KeelsonError('NOT_FOUND', 'no such VM'))
  const tries = attempts({ clock: createFakeClock(), signal }, 3_000, 1_000)

  await expect(untilAnswered(tries, call, expect.unreachable)).rejects.toThrow('no such VM')
})

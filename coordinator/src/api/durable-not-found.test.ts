import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import { expect, it } from 'vitest'
import { withDurableNotFound } from './durable-not-found.ts'
import type { Term } from './term.ts'

it('the API returns NOT_FOUND for a deleted resource only after the deletion is durable', async () => {
  const flushed = Promise.withResolvers<void>()
  const term = { pipeline: { settled: () => flushed.promise } } as unknown as Term

  const getVolume = async (_request: unknown, _context: CallContext): Promise<never> => {
    throw new KeelsonError('NOT_FOUND', 'no volume "a"')
  }

  const handlers = withDurableNotFound({ getVolume }, () => term)
  let isAnswered = false
  const answer = handlers.getVolume({}, {} as CallContext).finally(() => {
    isAnswered = true
  })

  const refused = expect(answer).rejects.toMatchObject({ code: 'NOT_FOUND' })
  await new Promise(setImmediate)
  expect(isAnswered).toBe(false)
  flushed.resolve()
  await refused
})

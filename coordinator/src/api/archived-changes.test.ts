import { setImmediate as nextTurn } from 'node:timers/promises'
import type { CallContext } from '@keelson/shared/grpc'
import { expect, it } from 'vitest'
import { withArchivedChanges } from './archived-changes.ts'
import type { Term } from './term.ts'

it.each([
  ['user', 'CreateVolume', true],
  ['anonymous', 'Enroll', true],
  ['user', 'ListVolumes', false],
  ['node', 'WriteExport', false],
])('a call by %s of %s waits for the archive: %s', async (kind, method, waits) => {
  const archived = Promise.withResolvers<void>()
  const term = { archive: { settled: () => archived.promise } } as unknown as Term
  const handlers = { call: async (_request: unknown, _context: CallContext) => 'response' }
  const context = { identity: { kind }, method: `/keelson.v1.Service/${method}` } as CallContext

  const response = withArchivedChanges(handlers, () => term).call({}, context)
  expect(await Promise.race([response, nextTurn('waiting')])).toBe(waits ? 'waiting' : 'response')

  archived.resolve()
  expect(await response).toBe('response')
})

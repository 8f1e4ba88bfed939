import { AppServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import { type AppRequestHandlers, handleAppRequest } from './stream.ts'

const { getAppKind } = AppServiceService

/** What is answered when a kind is asked for. */
async function told(answer: () => Promise<unknown>, method = 'GetAppKind') {
  const request = getAppKind.requestSerialize({ kind: 'Postgres' })
  const answers = { getAppKind: answer } as unknown as AppRequestHandlers
  return (await handleAppRequest(answers, { id: 7n, method, request, tenant: '' })).result
}

it('answers a successful app request with the serialized response message', async () => {
  const appKind = { kind: 'Postgres', description: 'a', forTenants: true, schema: '', example: '' }
  const result = await told(async () => ({ appKind }))
  const bytes = result?.$case === 'response' ? result.value : Buffer.alloc(0)
  expect(getAppKind.responseDeserialize(bytes)).toEqual({ appKind })
})

it('answers a failed request with a status code, and hides the text of unexpected errors', async () => {
  const refuse = (error: Error) => told(() => Promise.reject(error))
  const missing = new KeelsonError('NOT_FOUND', 'there is none', { details: ['look'] })
  expect(await refuse(missing)).toMatchObject({
    value: { code: 5, message: 'there is none', lines: ['look'] },
  })
  expect(await refuse(new Error('password=x'))).toMatchObject({
    value: { code: 2, message: 'unexpected failure' },
  })

  const none = async () => undefined
  expect(await told(none, 'FlyApp')).toMatchObject({ value: { code: 12 } })
  expect(await told(none, 'constructor')).toMatchObject({ value: { code: 12 } })

  const schema = 'x'.repeat(4_000_001)
  const long = { kind: '', description: '', forTenants: true, schema, example: '' }
  expect(await told(async () => ({ appKind: long }))).toMatchObject({ value: { code: 8 } })
})

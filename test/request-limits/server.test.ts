import { CODES } from '@keelson/shared/errors'
import { MESSAGE_LIMIT_BYTES } from '@keelson/shared/grpc'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Coordinator } from '../../coordinator/src/server/coordinator.ts'
import { createCoordinatorTestbed } from '../../coordinator/src/server/coordinator-fixture.ts'
import { connectRaw, type RawClient, type Status } from './client.ts'
import { limitsIn, METHODS, pathOf, requestOfSize, routeOf, toProtobuf } from './requests.ts'

const testbed = createCoordinatorTestbed()
let coordinator: Coordinator
let client: RawClient
let admin: string

beforeAll(async () => {
  coordinator = await testbed.start('one', '--cli-context', testbed.contextFile)
  const context = await testbed.readContext()
  admin = context.admin
  client = connectRaw(`127.0.0.1:${coordinator.port}`, context.ca)
})

afterAll(async () => {
  client[Symbol.dispose]()
  await coordinator.stop()
  testbed.remove()
})

function post(name: string, request: object, token = admin): Promise<Status> {
  const method = METHODS.find((one) => one.name === name)!
  return client.send(routeOf(method), JSON.stringify(request), token)
}

// This comes first, because the audit log summarizes a flood of refusals.
it('authenticates and audits an oversized request', async () => {
  const request = { name: 'audited', labels: { note: 'a'.repeat(64) } }
  expect((await post('CreateVolume', request, 'wrong')).code).toBe(CODES.UNAUTHENTICATED)
  await post('CreateVolume', request)

  await expect
    .poll(() => post('ListAuditEntries', { target: 'audited' }))
    .toMatchObject({ entries: [{ method: 'CreateVolume', code: 'INVALID_ARGUMENT' }] })
})

it('refuses an oversized request of every method, over gRPC and HTTP', async () => {
  for (const method of METHODS) {
    const limit = limitsIn(method.input).findLast(({ max }) => max < MESSAGE_LIMIT_BYTES)
    if (!limit) continue

    const json = requestOfSize(limit, limit.max + 1)
    const encodings: (Buffer | string)[] = [toProtobuf(method.input, json)]
    if (routeOf(method).startsWith('/keelson.v1.')) encodings.push(JSON.stringify(json))

    for (const encoded of encodings) {
      expect(await client.send(routeOf(method), encoded, admin), method.name).toMatchObject({
        code: CODES.INVALID_ARGUMENT,
        message: expect.stringContaining(`${pathOf(limit)}: at most ${limit.max} `),
      })
    }
  }
})

it('applies the limits to the requests and specs of dry runs', async () => {
  const spec = { quota: { extended: { ['a'.repeat(513)]: 1 } } }
  const error = 'spec.quota.extended: at most 512 characters per key are allowed'
  await post('CreateTenant', { name: 'shop', spec: { quota: {} } })

  const calls = [{ method: 'UpdateTenant', request: { name: 'shop', spec } }]
  expect(await post('CheckChanges', { calls })).toMatchObject({ refusals: [{ error }] })
  expect((await post('CheckSpec', { kind: 'tenant', name: 'shop', spec })).message).toBe(error)
})

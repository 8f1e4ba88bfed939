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
it("checks the token of an oversized request first, and records the request's refusal in the audit log", async () => {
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
      const status = await client.send(routeOf(method), encoded, admin)
      expect(status.results?.[0] ?? status, method.name).toMatchObject({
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

it.each(METHODS.filter(({ input }) => input.field.requests))(
  '$name refuses only its oversized items',
  async (method) => {
    const send = (encoded: Buffer | string): Promise<Status> =>
      client.send(routeOf(method), encoded, admin)

    const large = { name: 'large', labels: { note: 'a'.repeat(64) } }
    const others = [{ name: 'one' }, { name: 'Not a name' }] as const
    const json = { requests: [large, others[0], large, others[1], large] }

    const [first, second] = (await send(JSON.stringify({ requests: others }))).results!
    const refusal = (index: number): Status => ({
      code: CODES.INVALID_ARGUMENT,
      message: `requests[${index}].labels: at most 63 characters per value are allowed`,
    })

    for (const encoded of [toProtobuf(method.input, json), JSON.stringify(json, undefined, 2)]) {
      const { results } = await send(encoded)
      expect(results).toMatchObject([refusal(0), first, refusal(2), second, refusal(4)])
    }

    const tooMany = JSON.stringify({ requests: Array(257).fill(large) })
    expect((await send(tooMany)).code).toBe(CODES.INVALID_ARGUMENT)
  },
)

/** Quota names add up across tenants, and earlier releases stored them without a limit. */
import type { JsonValue } from '@bufbuild/protobuf'
import { GetTenantResponse } from '@keelson/shared/api'
import type { CallContext } from '@keelson/shared/grpc'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createRequestScreen } from '../../coordinator/src/api/index.ts'
import { startCluster, type TestCluster } from '../requests/cluster.ts'
import { METHODS, routeOf, toProtobuf } from './requests.ts'

const LONG = 'x'.repeat(400_000)

let cluster: TestCluster

function tenant(name: string, ...resources: string[]) {
  const extended = Object.fromEntries(resources.map((resource) => [resource, 1]))
  return { spec: { quota: { extended, volumes: 1 } }, name }
}

/** Calls as a tenant, after the server's check of both encodings. */
async function call(name: string, request: object, caller: string): Promise<object> {
  const method = METHODS.find((one) => one.name === name)!
  const screen = createRequestScreen(cluster.term, { limit: () => undefined, recorder: undefined })
  const identity = { kind: 'user', name: 'test', role: 'admin', tenant: caller }
  const context = { identity, method: routeOf(method) } as CallContext

  for (const encoded of [JSON.stringify(request), toProtobuf(method.input, request as JsonValue)]) {
    await screen(context.method, encoded)?.(context)
  }

  return cluster.call(name, request, caller)
}

beforeAll(async () => {
  cluster = await startCluster({ checked: false, nodeCount: 1 })

  for (const name of ['bank', 'shop']) {
    await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  }

  for (let n = 0; n < 12; n++) {
    await cluster.call('CreateTenant', tenant(`shop-k${n}`, `${n}-LONG`), 'shop')
  }

  const records = await cluster.records()
  for (const [key, value] of records) records.set(key, value.replace('-LONG', LONG))
  await cluster.restart(records)
})
afterAll(() => cluster[Symbol.asyncDispose]())

it("oversized resource names in the stored quotas of child tenants do not inflate the parent tenant's status", async () => {
  const response = (await cluster.call('GetTenant', { name: 'shop' })) as GetTenantResponse

  expect(response.tenant?.status?.reservedForChildren?.volumes).toBe(12)
  expect(GetTenantResponse.encode(response).finish().length).toBeLessThan(1_000)
})

it('a tenant with a stored oversized name can be updated and deleted', async () => {
  const request = { ...tenant('shop-k0', `0${LONG}`), expectedGeneration: 1 }
  request.spec.quota.volumes = 5

  await call('CheckSpec', { kind: 'tenant', name: request.name, spec: request.spec }, 'shop')

  const calls = [{ method: 'UpdateTenant', request }]
  expect(await call('CheckChanges', { calls }, 'shop')).toEqual({ refusals: [] })
  await call('UpdateTenant', request, 'shop')
  expect(cluster.state.table('tenant').get('shop-k0')?.spec.quota.volumes).toBe(5)

  await call('UpdateTenant', { ...tenant('shop-k1'), expectedGeneration: 1 }, 'shop')
  await call('DeleteTenant', { name: 'shop-k0' }, 'shop')
  expect(cluster.state.table('tenant').has('shop-k0')).toBe(false)
})

it.each([
  ['a longer name', 'UpdateTenant', tenant('shop-k2', `22${LONG}`), 'shop'],
  ['a new tenant', 'CreateTenant', tenant('shop-new', LONG), 'shop'],
  ['a caller who cannot see it', 'UpdateTenant', tenant('shop-k2', `2${LONG}`), 'bank'],
])(
  'an oversized name that is already stored does not lift the size limit for %s',
  async (_, method, request, caller) => {
    await expect(call(method, request, caller)).rejects.toMatchObject({ reason: 'too-large' })
  },
)

it('limits the number and total length of distinct quota resource names in a tree of tenants', async () => {
  const names = (prefix: string, length: number) => Array.from({ length }, (_, n) => prefix + n)
  const create = (name: string, resources: string[]) =>
    call('CreateTenant', tenant(name, ...resources), 'bank')

  await create('bank-a', names('a', 200))
  await create('bank-b', names('a', 200))
  await expect(create('bank-c', names('c', 57))).rejects.toThrow('at most 256 different')
  await expect(create('bank-c', names('c'.repeat(500), 40))).rejects.toThrow('16384 characters')
  await create('bank-c', names('c', 56))
})

it('a refusal does not echo a long value in full', async () => {
  const refusal = call('ListVolumes', { pageToken: 'a '.repeat(30_000) }, 'bank')
  await expect(refusal).rejects.toThrow(/^page token .{1,2000} list again from the first page$/)
})

import { expect, it } from 'vitest'
import type { ApiServer, KubeObject } from '../../api-server/index.ts'
import type { ResolvedTenant } from './hierarchy.ts'
import { createTenantProvisioner } from './provision.ts'

const seat: ResolvedTenant = {
  namespace: 'tenant-acme',
  ancestors: ['tenant-root'],
  host: '',
  services: {},
  schedulingClass: '',
}

it("reapplies a tenant's objects when the tenant changes or a periodic refresh is due, but not after a controller restart", async () => {
  let space: KubeObject | undefined
  let now = 0
  let applied = 0
  const api = {
    get: async (_kind: unknown, key: string) => (key === seat.namespace ? space : undefined),
    async apply(_kind: unknown, object: KubeObject) {
      applied++
      if (object.metadata.name !== seat.namespace || object.metadata.namespace) return object

      space = { metadata: { ...space?.metadata, ...object.metadata, uid: 'u1' } }
      return space
    },
    async patch(_kind: unknown, _key: string, change: KubeObject) {
      space = { metadata: { ...space!.metadata, ...change.metadata } }
    },
  } as Partial<ApiServer> as ApiServer

  const begin = () => createTenantProvisioner({ api, now: () => now }, async () => undefined)

  const settle = async (settler = begin(), wanted = seat) => {
    applied = 0
    expect(await settler.settle(wanted, () => undefined)).toBe(undefined)
    return applied
  }

  const all = await settle()
  expect(all).toBeGreaterThan(5)

  const settler = begin()
  expect(await settle(settler)).toBe(0)

  const dueMs = settler.dueMs(seat.namespace)
  expect(dueMs).toBeGreaterThan(0)
  now += dueMs
  expect(await settle(settler)).toBe(all)
  expect(await settle(begin(), { ...seat, host: 'acme.example.org' })).toBe(all)
})

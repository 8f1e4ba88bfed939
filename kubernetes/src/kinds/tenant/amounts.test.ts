import { expect, it } from 'vitest'
import {
  areHardLimitsEqual,
  parseResourceQuota,
  parseTenantQuotas,
  toHardLimits,
  toTenantQuotas,
} from './amounts.ts'

const GIB = 2n ** 30n

it("parses a Tenant's quotas and converts them to ResourceQuota limits", () => {
  const quotas = {
    cpu: '60',
    memory: '128Gi',
    storage: '200Gi',
    pods: 5,
    'services.loadbalancers': '2',
    'nvidia.com/gpu': 1,
    'ephemeral-storage': '80Gi',
    persistentvolumeclaims: '7',
    'fast.storageclass.storage.k8s.io/requests.storage': '50GB',
  }

  const wanted = parseTenantQuotas(quotas)
  expect(wanted).toMatchObject({
    cpuMillis: 60_000n,
    memoryBytes: 128n * GIB,
    storageBytes: 200n * GIB,
    volumes: 7,
    classStorageBytes: { fast: 50_000_000_000n },
    devices: { 'nvidia.com/gpu': 1n },
    extended: { pods: 5n, 'services.loadbalancers': 2n, 'ephemeral-storage': 80n * GIB },
  })

  const hard = toHardLimits(wanted)
  expect(hard).toEqual({
    'limits.cpu': '60',
    'requests.cpu': '6',
    persistentvolumeclaims: '7',
    'limits.memory': '128Gi',
    'requests.memory': '128Gi',
    'requests.storage': '200Gi',
    'limits.ephemeral-storage': '80Gi',
    'requests.ephemeral-storage': '2Gi',
    'fast.storageclass.storage.k8s.io/requests.storage': '48828125Ki',
    'requests.nvidia.com/gpu': '1',
    pods: '5',
    'services.loadbalancers': '2',
  })
  expect(parseResourceQuota(hard)).toEqual(wanted)
  expect(parseTenantQuotas(toTenantQuotas(wanted))).toEqual(wanted)
})

it('sets no limit for an omitted quota, but keeps a quota of zero', () => {
  expect(toHardLimits(parseTenantQuotas({}))).toEqual({})
  expect(toHardLimits(parseTenantQuotas({ storage: 0 }))).toEqual({ 'requests.storage': '0' })
})

it('refuses a quota key that is computed from another, such as requests.cpu, and names the key to set instead', () => {
  expect(() => parseTenantQuotas({ 'requests.cpu': '4' })).toThrow(
    /is derived from cpu: set that instead/,
  )
})

it.each([
  [{ 'limits.cpu': '1' }, { 'limits.cpu': '1000m' }, true],
  [{ 'limits.cpu': '1' }, { 'limits.cpu': '1500m' }, false],
  [{ pods: '1' }, {}, false],
  [{}, { pods: '1' }, false],
  [{ pods: '1' }, { services: '1' }, false],
])('the ResourceQuota limits %o and %o count as equal: %s', (one, other, isSame) => {
  expect(areHardLimitsEqual(one, other)).toBe(isSame)
})

import {
  CreateTenantRequest,
  CreateVolumeRequest,
  type DeepPartial,
  GrantQuotaRequest,
  ListTenantUsageRequest,
  type TenantResources,
} from '@keelson/shared/api'
import type { CallContext } from '@keelson/shared/grpc'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createMissingTenants, recordTenantUsage } from '../controllers/tenants.ts'
import { createClusterState, RECORD_SCHEMAS } from '../state/index.ts'
import { createAdmission, createPipeline } from '../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../store/index.ts'
import { createStamps, initializeCluster, populate } from '../testing/index.ts'
import { withQuotaReclaim } from './quota-reclaim.ts'
import { volumeHandlers } from './storage/volumes.ts'
import { tenantHandlers } from './tenants.ts'
import type { Term } from './term.ts'

const GIB = 2n ** 30n
const { signal } = new AbortController()
const as = (role: string) =>
  ({
    identity: { kind: 'user', name: 'ada', role },
    method: 'a.B/GrantQuota',
    signal,
  }) as CallContext

const ADMIN = as('admin')

/** Tenants and volumes of a populated cluster with the root tenant. */
async function start() {
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)
  const clock = createFakeClock()
  const admission = createAdmission({ clock, rng: seededRng(1) })
  const { newest } = RECORD_SCHEMAS
  const forms = { written: newest, oldest: newest }
  await pipeline.submit(admission.plain('SetRecordForms', 'controller/record-forms', { forms }))
  await createMissingTenants({ admission, pipeline })

  const current = () => ({ pipeline, admission }) as unknown as Term
  const tenants = tenantHandlers(current)
  const volumes = withQuotaReclaim(volumeHandlers(current), current, clock)
  return {
    clock,
    tenants: tenants as Required<typeof tenants>,
    volumes: volumes as Required<typeof volumes>,
    count: () => recordTenantUsage({ admission, pipeline }, signal),
  }
}

const tenant = (name: string, quota: DeepPartial<TenantResources>) =>
  CreateTenantRequest.fromPartial({ name, spec: { quota } })

const volume = (name: string, gibibytes: bigint) =>
  CreateVolumeRequest.fromPartial({
    name,
    tenant: 'shop',
    spec: { sizeBytes: gibibytes * GIB },
  })

const grant = (enforced: bigint, used: bigint) =>
  GrantQuotaRequest.fromPartial({
    tenant: 'shop',
    enforced: { storageBytes: enforced * GIB },
    used: { storageBytes: used * GIB },
  })

it('when a tenant needs quota for an API request, the unused part of the quota granted to Kubernetes is taken back', async () => {
  const { tenants, volumes } = await start()
  await tenants.createTenant(tenant('shop', { storageBytes: 10n * GIB }), ADMIN)

  const first = await tenants.grantQuota(grant(0n, 0n), as('kubernetes'))
  expect(first.limits?.storageBytes).toBe(10n * GIB)

  const created = volumes.createVolume(volume('data', 4n), ADMIN)

  // What Kubernetes allows shrinks in two steps: first the spec, then what is in force.
  const asked = async (enforced: bigint) =>
    (await tenants.grantQuota(grant(enforced, 3n), as('kubernetes'))).limits?.storageBytes

  await expect.poll(() => asked(10n)).toBe(6n * GIB)
  expect(await asked(6n)).toBe(6n * GIB)
  expect((await created).volume?.meta?.tenant).toBe('shop')
  await expect(volumes.createVolume(volume('more', 4n), ADMIN)).rejects.toMatchObject({
    code: 'RESOURCE_EXHAUSTED',
    reason: 'over-quota',
    message:
      'tenant "shop" has a quota of 10 GiB for storage: nothing is left, 4 GiB more are needed',
    details: ['shop uses 7 GiB', '3 GiB are granted to Kubernetes for shop'],
  })

  const { tenant: seen } = await tenants.getTenant({ name: 'shop' }, ADMIN)
  expect(seen?.status).toMatchObject({
    used: { storageBytes: 7n * GIB },
    available: { storageBytes: 3n * GIB },
    ancestors: ['root'],
  })
})

it('tenant usage is reported per day, with pagination', async () => {
  const { clock, count, tenants, volumes } = await start()
  for (const name of ['shop', 'bank']) await tenants.createTenant(tenant(name, {}), ADMIN)

  for (const [name, owner] of [
    ['a', 'shop'],
    ['b', 'bank'],
  ] as const) {
    await volumes.createVolume({ ...volume(name, 1n), tenant: owner }, ADMIN)
  }

  await count()
  await clock.advance(60_000)
  await count()

  const ask = (fields: DeepPartial<ListTenantUsageRequest>) =>
    tenants.listTenantUsage(ListTenantUsageRequest.fromPartial(fields), ADMIN)

  const page = await ask({ pageSize: 1 })
  expect(page.usage).toMatchObject([
    { tenant: 'bank', storageGibHours: { '': expect.any(Number) } },
  ])

  const rest = await ask({ pageToken: page.nextPageToken })
  expect(rest).toMatchObject({ usage: [{ tenant: 'shop' }], nextPageToken: '' })
  expect((await ask({ tenant: 'shop' })).usage).toHaveLength(1)
  expect((await ask({ toDay: '2020-01-01' })).usage).toHaveLength(0)
  await expect(ask({ fromDay: 'yesterday' })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
})

import { type DeepPartial, Tenant, type TenantResources, TenantUsage } from '@keelson/shared/api'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

let cluster: FakeCluster

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

const GIB = 2n ** 30n
const tenant = (quota: DeepPartial<TenantResources>, used: DeepPartial<TenantResources> = {}) =>
  Tenant.fromPartial({
    meta: { name: 'shop', uid: 'u', resourceVersion: 7n },
    spec: { parent: 'root', quota },
    status: { used, usedInTree: used, available: quota, ancestors: ['root'] },
  })

it('"tenant create" sends the quota and the allowed storage classes from its flags', async () => {
  const asked: object[] = []
  cluster.services = {
    tenants: {
      async createTenant(request) {
        asked.push(request)
        return { tenant: tenant(request.spec!.quota!) }
      },
    },
  }

  const line =
    'tenant create shop --cpu 1.5 --memory 2GiB --storage 10GiB --class-storage gold=1GiB --networks 3 ' +
    '--device nvidia.com/gpu=2 --class gold'

  const { stdout } = await cluster.run(line)
  expect(asked).toMatchObject([
    {
      name: 'shop',
      spec: {
        quota: {
          cpuMillis: 1500n,
          memoryBytes: 2n * GIB,
          storageBytes: 10n * GIB,
          networks: 3,
          classStorageBytes: { gold: GIB },
          devices: { 'nvidia.com/gpu': 2n },
        },
        allowedStorageClasses: ['gold'],
      },
    },
  ])
  expect(stdout).toMatch(/^shop +0 of 1.5 +0B of 2GiB +0B of 10GiB/m)

  const wrong = await cluster.run('tenant create shop --device gpu')
  expect([wrong.code, wrong.stderr]).toEqual([2, expect.stringContaining('the form nvidia.com')])
})

it('"tenant update" changes only the given limits', async () => {
  const asked: object[] = []
  cluster.services = {
    tenants: {
      getTenant: async () => ({ tenant: tenant({ cpuMillis: 1000n, storageBytes: GIB }) }),
      async updateTenant(request) {
        asked.push(request)
        return { tenant: tenant(request.spec!.quota!) }
      },
    },
  }
  await cluster.run('tenant update shop --storage 2GiB --unbounded cpu')
  expect(asked).toMatchObject([{ expectedResourceVersion: 7n, spec: { parent: 'root' } }])

  const { quota } = (asked as { readonly spec: { readonly quota: TenantResources } }[])[0]!.spec
  expect([quota.storageBytes, quota.cpuMillis]).toEqual([2n * GIB, undefined])
})

it('"tenant show" prints a row with quota and usage for each resource type', async () => {
  const quota = { storageBytes: 10n * GIB, extended: { pods: 9n } }
  cluster.services = {
    tenants: { getTenant: async () => ({ tenant: tenant(quota, { storageBytes: GIB }) }) },
  }

  const { stdout } = await cluster.run('tenant show shop')
  expect(stdout).toMatch(/storage +10GiB +1GiB +1GiB +- +10GiB/)
  expect(stdout).toMatch(/pods +9 +- +- +- +9/)
})

it('"usage show" prints a table by default, and CSV with --csv', async () => {
  const row = {
    tenant: 'shop',
    day: '2026-12-24',
    cpuHours: 48,
    memoryGibHours: 96.5,
    storageGibHours: { gold: 240, '': 24 },
    snapshotGibHours: 0,
    deviceHours: {},
  }

  cluster.services = {
    tenants: { listTenantUsage: async () => ({ usage: [row], nextPageToken: '' }) },
  }
  expect((await cluster.run('usage show')).stdout).toMatch(/^shop +2026-12-24 +48.00 +96.50/m)
  expect((await cluster.run('usage show shop --csv')).stdout).toBe(
    'tenant,day,cpuHours,memoryGibHours,storageGibHours:gold,storageGibHours,snapshotGibHours,' +
      'externalAddressHours,backupGibHours,sentBytes,receivedBytes,externalSentBytes,' +
      'externalReceivedBytes\r\n' +
      'shop,2026-12-24,48,96.5,240,24,0,0,0,0,0,0,0\r\n',
  )
})

it('"usage show --csv" puts the network traffic column after all storage class columns', async () => {
  const usage = ['gold', 'slow'].map((name) =>
    TenantUsage.fromPartial({ tenant: name, storageGibHours: { [name]: 1 }, sentBytes: GIB }),
  )

  cluster.services = { tenants: { listTenantUsage: async () => ({ usage, nextPageToken: '' }) } }
  const [header, first] = (await cluster.run('usage show --csv')).stdout.split('\r\n')
  expect(header).toMatch(/,storageGibHours:slow,externalAddressHours,backupGibHours,sentBytes,/)
  expect(first).toBe('gold,,0,0,1,0,,0,0,1073741824,0,0,0')
})

it('"tenant delete --cascade" deletes the previewed tenant only after the user has typed its name', async () => {
  const deleted: unknown[] = []
  const deletionPlan = { resources: ['vm/shop/web'], resourceCount: 2, keptBackupCount: 3 }
  cluster.services = {
    tenants: {
      async deleteTenant({ dryRun, expectedUid }) {
        if (!dryRun) deleted.push(expectedUid)
        return { tenant: tenant({}), operation: 'op', deletionPlan }
      },
    },
  }

  const line = 'tenant delete shop --cascade --no-wait'
  expect((await cluster.run(line)).stderr).toContain('pass --yes')

  const { stderr } = await cluster.run(line, { answer: 'yes' })
  expect(stderr).toMatch(/vm\/shop\/web\n {2}and 1 more\n3 backups.*nothing was deleted/s)
  expect(deleted).toEqual([])
  await cluster.run(line, { answer: 'shop' })
  expect(deleted).toEqual(['u'])
})

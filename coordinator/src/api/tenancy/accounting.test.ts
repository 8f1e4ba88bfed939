import { beforeEach, describe, expect, it } from 'vitest'
import { tenantRequest } from '../../testing/index.ts'
import { type Cluster, startCluster } from './fixture.ts'

const GIB = 2 ** 30
const HOUR_MS = 3_600_000
const OVER_QUOTA = { reason: 'over-quota' }

let cluster: Cluster

const size = (units: number) => ({ vcpus: units, memoryBytes: units * GIB })
const createTenant = (name: string, quota: object = {}) =>
  cluster.ask('CreateTenant', { name, spec: { quota } })

const createVm = (name: string, compute: object) =>
  cluster.ask('CreateVirtualMachine', { name, tenant: 'shop', spec: { compute } })

function updateVm(name: string, spec: object): Promise<object> {
  const expectedResourceVersion = cluster.state.virtualMachines.get(`shop/${name}`)!.meta
    .resourceVersion

  return cluster.ask('UpdateVirtualMachine', { name, spec, expectedResourceVersion })
}

function reportVm(name: string, phase: 'RUNNING' | 'STOPPED', startedAt = 1_000): Promise<object> {
  const report = {
    name: 'KubeVirt',
    phase: `VIRTUAL_MACHINE_PHASE_${phase}`,
    node: phase === 'RUNNING' ? cluster.state.virtualMachines.get(`shop/${name}`)!.status.node : '',
    startedAt: new Date(startedAt).toISOString(),
  }

  return cluster.ask('ReportVirtualMachine', { name, report })
}

beforeEach(async () => {
  cluster = await startCluster()
})

describe.each([{ memoryBytes: 4 * GIB }, { cpuMillis: 4_000 }])('a quota of %j', (quota) => {
  beforeEach(async () => {
    await createTenant('shop', quota)
    await createVm('till', size(4))
    await reportVm('till', 'RUNNING')
  })

  it('counts a shrunk VM with its old size until it restarts', async () => {
    for (const units of [2, 1]) await updateVm('till', { compute: size(units) })
    await reportVm('till', 'RUNNING')
    await expect(createVm('kiosk', size(1))).rejects.toMatchObject(OVER_QUOTA)
    await reportVm('till', 'RUNNING', 2_000)
    await createVm('kiosk', size(3))
  })

  it('still counts a VM that was told to stop until it has actually stopped', async () => {
    await updateVm('till', { compute: size(1), runPolicy: 'RUN_POLICY_HALTED' })
    await expect(createVm('kiosk', size(1))).rejects.toMatchObject(OVER_QUOTA)
    await reportVm('till', 'STOPPED')
    await createVm('kiosk', size(4))
  })
})

it("a tenant cannot evade its GPU quota by removing a GPU from a running VM's spec, or by spelling the resource name differently", async () => {
  const setLabels = { 'device.keelson.io/example.com.gpu': '4' }
  await cluster.ask('UpdateLabels', { kind: 'node', name: 'n0', setLabels })
  await createTenant('shop', { devices: { 'example.com/gpu': 1 } })

  const withGpu = (resource: string) => ({ ...size(1), devices: [{ resource }] })
  await createVm('till', withGpu('example.com/gpu'))
  await reportVm('till', 'RUNNING')
  await updateVm('till', { compute: size(1) })
  await expect(createVm('kiosk', withGpu('example.com/gpu'))).rejects.toMatchObject(OVER_QUOTA)
  await expect(createVm('kiosk', withGpu('example.com.gpu'))).rejects.toThrow('has a quota as')
})

it("a snapshot group across two child tenants is refused if the snapshots together exceed the parent tenant's quota", async () => {
  await createTenant('shop', { snapshotBytes: GIB })
  const volumes = ['shop-a', 'shop-b']
  for (const name of volumes) {
    await cluster.ask('CreateTenant', tenantRequest(name))
    await cluster.ask('CreateVolume', { name, tenant: name, spec: { sizeBytes: GIB, replicas: 2 } })
  }

  await cluster.report()

  const group = cluster.ask('CreateSnapshotGroup', { name: 'both', volumes })
  await expect(group).rejects.toMatchObject(OVER_QUOTA)
})

describe("a tenant's billed usage", () => {
  const wait = (hours: number) => cluster.clock.advance(hours * HOUR_MS)

  async function cpuHours(asker = {}): Promise<number> {
    const { admission, pipeline } = cluster.term
    await pipeline.submit(
      admission.plain('RecordTenantUsage', 'controller/tenants', { tenants: ['shop'] }),
    )

    const answer: { usage?: { cpuHours: number }[] } = await cluster.ask(
      'ListTenantUsage',
      {},
      asker,
    )

    return (answer.usage ?? []).reduce((sum, row) => sum + row.cpuHours, 0)
  }

  beforeEach(async () => {
    await createTenant('shop')
    await createVm('till', size(1))
    await wait(1)
  })

  it('charges a resized VM for the exact time that it had each size, even between two periodic usage samples', async () => {
    await updateVm('till', { compute: size(4) })
    await wait(2)
    await cluster.ask('DeleteVirtualMachine', { name: 'till' })
    await wait(5)
    expect(await cpuHours()).toBeCloseTo(1 + 2 * 4)
  })

  it('omits the time in which the tenant did not exist', async () => {
    expect(await cpuHours()).toBeCloseTo(1)
    await cluster.ask('DeleteVirtualMachine', { name: 'till' })
    await cluster.ask('DeleteTenant', { name: 'shop' })
    await wait(40 * 24)
    await createTenant('shop')
    await createVm('kiosk', size(4))
    await wait(1)
    expect(await cpuHours()).toBeCloseTo(1 + 4)
    expect(await cpuHours({ tenant: 'shop' })).toBeCloseTo(4)
  })
})

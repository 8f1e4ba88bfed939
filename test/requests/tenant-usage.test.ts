/** External addresses, backups and traffic in the usage report. */
import { tenantRequest } from '@keelson/coordinator/testing'
import type { ListTenantUsageResponse, TenantUsage } from '@keelson/shared/api'
import type { PortReading } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { decide, dueTrafficSamples } from '../../coordinator/src/kinds/index.ts'
import { tenantTrafficMetric } from '../../coordinator/src/telemetry/metrics/tenant-traffic.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { EXTERNAL, network, vm } from './examples.ts'

const GIB = 2 ** 30
const NO_PACKETS = {
  receivedPackets: 0,
  sentPackets: 0,
  receivedDrops: 0,
  sentDrops: 0,
  receivedErrors: 0,
  sentErrors: 0,
}

let cluster: BackupCluster
beforeAll(async () => {
  cluster = await startBackupCluster()
  const { call } = cluster
  for (const name of ['shop', 'bank']) await call('CreateTenant', tenantRequest(name))

  await call('CreateNetwork', network('out', '192.0.2', { ...EXTERNAL, sharedWithChildren: true }))
  await call('CreateNetwork', network('lan', '10.1.0'), 'shop')
  await call(
    'CreateRouter',
    { name: 'edge', spec: { networks: ['lan'], exit: { network: 'out' } } },
    'shop',
  )

  const interfaces = ['lan', 'out'].map((name) => ({ name, network: name }))
  await call('CreateVirtualMachine', vm('web', { interfaces }), 'shop')
})
afterAll(() => cluster[Symbol.asyncDispose]())

async function usageOf(tenant: string): Promise<TenantUsage> {
  return ((await cluster.call('ListTenantUsage', { tenant })) as ListTenantUsageResponse).usage[0]!
}

/** A port that has received twice as much as it has sent. */
function port(name: 'lan' | 'out' | 'gateway', sentGib: number): PortReading {
  const { table, virtualMachines } = cluster.state
  const id =
    name === 'gateway'
      ? `${table('router').get('shop/edge')!.meta.uid}/gateway`
      : `${virtualMachines.get('shop/web')!.meta.uid}-${name}`

  return { ...NO_PACKETS, id, sentBytes: sentGib * GIB, receivedBytes: 2 * sentGib * GIB }
}

/** Returns the GiB sent so far: by VMs, and to external networks. */
async function report(node: number, ...ports: PortReading[]): Promise<number[]> {
  await cluster.agents[node]!.reportPorts(ports)
  await cluster.wait(40)
  const { externalReceivedBytes, externalSentBytes, receivedBytes, sentBytes } =
    await usageOf('shop')

  expect([receivedBytes, externalReceivedBytes]).toEqual([sentBytes! * 2n, externalSentBytes! * 2n])
  return [Number(sentBytes) / GIB, Number(externalSentBytes) / GIB]
}

it('does not bill the traffic that a VM had before traffic accounting began', () => {
  const { clock, state } = cluster
  const stamp = { now: clock.now() + 86_400_000, actor: 'controller/tenants', uid: '' }
  const samples = dueTrafficSamples(state, () => [port('lan', 500)], stamp.now)
  const { writes } = decide(state, { type: 'RecordTraffic', stamp, samples })
  expect(writes.map(({ kind }) => kind)).toEqual(['trafficCounters'])
})

it('counts each byte of traffic once across a leader change, a restart and a migration', async () => {
  expect(await report(0, port('lan', 10), port('out', 2), port('gateway', 3))).toEqual([12, 5])
  await cluster.failOver()
  expect(await report(0, port('lan', 11), port('out', 0), port('gateway', 3))).toEqual([13, 5])
  expect(await report(0, port('lan', 1), port('out', 2))).toEqual([14, 5])
  expect(await report(1, port('lan', 4), port('gateway', 4))).toEqual([18, 9])
  expect(tenantTrafficMetric(cluster.state).samples).toContainEqual({
    labels: { tenant: 'shop', scope: 'external', direction: 'sent' },
    value: 9 * GIB,
  })
  await cluster.call('DeleteVirtualMachine', { name: 'web' })
  expect(await report(0)).toEqual([18, 9])
  expect(cluster.state.table('trafficCounters').size).toBe(1)
})

it('counts an unassigned floating IP and a backup while they exist', async () => {
  const { call, clock, run, status } = cluster
  await call('CreateVolume', { name: 'data', spec: { sizeBytes: GIB } }, 'bank')
  await run('CreateBackup', { name: 'monday', volume: 'data' }, 'bank')

  const since = clock.now()
  await call('CreateFloatingIp', { name: 'www', spec: { network: 'out' } }, 'bank')

  const before = await usageOf('bank')
  await cluster.wait(5)

  const hours = (clock.now() - since) / 3_600_000
  await call('DeleteFloatingIp', { name: 'www' }, 'bank')

  const { backupGibHours, externalAddressHours } = await usageOf('bank')
  const backupGib = status('bank/monday')!.disks[0]!.layerBytes / GIB
  expect(externalAddressHours! / hours).toBeCloseTo(1)
  expect((backupGibHours! - before.backupGibHours!) / hours / backupGib).toBeCloseTo(1)
})

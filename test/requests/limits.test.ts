/** Changed I/O and bandwidth limits reach the nodes of running VMs. */
import { decodeItem } from '@keelson/shared/node-items'
import { afterAll, expect, it } from 'vitest'
import { startCluster } from './cluster.ts'
import { network, vm } from './examples.ts'

const cluster = await startCluster()
const { call, state } = cluster
afterAll(() => cluster[Symbol.asyncDispose]())

function sent(kind: string): readonly object[] {
  const items = cluster.agents.flatMap((agent) => agent.desired()?.items ?? [])
  return items.filter((item) => item.kind === kind).map(({ spec }) => spec)
}

it("sends a storage class's I/O limits, and each change of them, to the node of a running VM", async () => {
  const slow = (vmDiskLimits: object): object => ({ name: 'slow', spec: { vmDiskLimits } })
  const limits = () => decodeItem('machine', 'spec', sent('machine')[0]!).disks[0]!.limits
  await call('CreateStorageClass', slow({ iops: 100 }))

  const newVolume = { spec: { sizeBytes: 2 ** 24, storageClass: 'slow' } }
  await call('CreateVirtualMachine', vm('db', { disks: [{ name: 'root', newVolume }] }))
  expect(limits()).toEqual({ iops: 100, bytesPerSecond: 0 })
  await call('UpdateStorageClass', slow({ bytesPerSecond: 2 ** 20 }))
  expect(limits()).toEqual({ iops: 0, bytesPerSecond: 2 ** 20 })
  await expect(call('UpdateStorageClass', slow({ bytesPerSecond: 50 }))).rejects.toThrow('1 MiB')
  await call('UpdateStorageClass', slow({}))
  expect(limits()).toBeUndefined()
})

it("sends the node the lower of an interface's and its tenant's bandwidth limits, and the tenant cannot raise its own", async () => {
  const web = (limitBitsPerSecond: number): object =>
    vm('web', { interfaces: [{ name: 'eth0', network: 'lan', limitBitsPerSecond }] })

  const limitVm = (rate: number) =>
    call(
      'UpdateVirtualMachine',
      {
        ...web(rate),
        expectedResourceVersion: state.virtualMachines.get('shop/web')!.meta.resourceVersion,
      },
      'shop',
    )

  const limitTenant = (interfaceLimitBitsPerSecond: number, caller?: string) =>
    call(
      'UpdateTenant',
      {
        name: 'shop',
        spec: { quota: {}, interfaceLimitBitsPerSecond },
        expectedResourceVersion: state.table('tenant').get('shop')!.meta.resourceVersion,
      },
      caller,
    )

  const limitKbps = () => decodeItem('port', 'spec', sent('port')[0]!).limitKbps
  await call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await call('CreateNetwork', network('lan', '10.1.0'), 'shop')
  await call('CreateVirtualMachine', web(9e6), 'shop')
  expect(limitKbps()).toBe(9_000)
  await limitTenant(5e6)
  expect(limitKbps()).toBe(5_000)
  await limitVm(2e6)
  expect(limitKbps()).toBe(2_000)
  await expect(limitVm(500)).rejects.toThrow('500 bit/s is not between')
  await limitVm(0)
  await expect(limitTenant(0, 'shop')).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  expect(limitKbps()).toBe(5_000)
  await limitTenant(0)
  expect(limitKbps()).toBeUndefined()
  expect(cluster.problems).toEqual([])
})

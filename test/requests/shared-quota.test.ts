/** Kubernetes does not count libvirt VMs, so a tenant's VMs and pods must add up here. */
import type { GrantQuotaResponse, ListTenantUsageResponse } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'
import { vm } from './examples.ts'

const GIB = 2 ** 30

async function startTenant(quota: object) {
  const cluster = await startCluster({ nodeCount: 1 })
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota } })

  /** Reports the pods' memory as the layer does, and returns the namespace's limit in GiB. */
  async function grant(enforcedGib: number, usedGib: number): Promise<number> {
    const request = {
      tenant: 'shop',
      enforced: { memoryBytes: enforcedGib * GIB },
      used: { memoryBytes: usedGib * GIB },
    }

    const answer = cluster.submit('GrantQuota', request, '', { role: 'kubernetes' })
    await cluster.wait(0.1)
    return Number(((await answer) as GrantQuotaResponse).limits!.memoryBytes) / GIB
  }

  const guest = (name: string, gib: number) =>
    vm(name, { compute: { vcpus: 1, memoryBytes: gib * GIB } })

  return { cluster, grant, guest }
}

it("leaves a tenant's pods only the quota that its VMs do not use", async () => {
  const { cluster, grant, guest } = await startTenant({ memoryBytes: 8 * GIB })
  await using _ = cluster

  await cluster.call('CreateVirtualMachine', guest('web', 3), 'shop')

  expect(await grant(0, 0)).toBe(5)
})

it('refuses a VM if pods use the quota, and admits one once Kubernetes has released enough', async () => {
  const { cluster, grant, guest } = await startTenant({ memoryBytes: 8 * GIB })
  await using _ = cluster
  expect(await grant(0, 6)).toBe(8)

  const refused = cluster.submit('CreateVirtualMachine', guest('big', 3), 'shop').catch((e) => e)
  await cluster.wait(20)
  expect(await refused).toMatchObject({ reason: 'over-quota' })

  const admitted = cluster.submit('CreateVirtualMachine', guest('small', 2), 'shop')
  await cluster.wait(0.5)
  expect(await grant(8, 6)).toBe(6)
  await grant(6, 6)
  await cluster.wait(1)
  await admitted
  expect(cluster.state.tenancy.load('shop', 'memoryBytes')).toBe(8 * GIB)
})

it.each([{ memoryBytes: 8 * GIB }, {}])('bills both, with the quota %j', async (quota) => {
  const { cluster, grant, guest } = await startTenant(quota)
  await using _ = cluster
  await cluster.call('CreateVirtualMachine', guest('web', 3), 'shop')
  await grant(0, 2)

  await cluster.wait(360)
  await grant(0, 0)

  const { usage } = (await cluster.call('ListTenantUsage', {})) as ListTenantUsageResponse
  expect(usage[0]!.memoryGibHours).toBeCloseTo(0.5, 1)
})

it('takes both CPUs and memory back from Kubernetes for a VM', async () => {
  const { cluster, guest } = await startTenant({ cpuMillis: 1_000, memoryBytes: GIB })
  await using _ = cluster
  let enforced = {}

  /** One pass of the layer, after which Kubernetes enforces the new limits. */
  async function applyGrant(): Promise<void> {
    const request = { tenant: 'shop', enforced, used: {} }
    const answer = cluster.submit('GrantQuota', request, '', { role: 'kubernetes' })
    await cluster.wait(0.3)
    enforced = ((await answer) as GrantQuotaResponse).limits!
  }

  await applyGrant()
  const created = cluster.submit('CreateVirtualMachine', guest('web', 1), 'shop').catch(String)
  for (let pass = 0; pass < 40; pass++) await applyGrant()

  expect(await created).toHaveProperty('virtualMachine')
  expect(enforced).toMatchObject({ cpuMillis: 0n, memoryBytes: 0n })
})

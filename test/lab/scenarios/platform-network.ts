/** The tests of the `platform` scenario that send packets between tenants, VMs and nodes. */
import { expect, it } from 'vitest'
import {
  credentials,
  DATABASE,
  expectReach,
  keelson,
  kubectl,
  pings,
  reachable,
  reachesFromVm,
  SLOWLY,
  site,
  startPod,
} from './platform-site.ts'

/** Needs the nodes a and b, and the database of the tenant shop. */
export function networkTests(): void {
  it("lets only the tenant's own router reach the tenant's database, through either node", async () => {
    await keelson('tenant create bank')
    await keelson(
      'network create nat --physical nat --bridge br-nat --subnet 198.19.255.0/24 --share',
    )

    const routers: Record<string, string> = {}
    for (const tenant of ['shop', 'bank']) {
      await keelson(`network create lan --subnet 10.1.0.0/24 --tenant ${tenant}`)
      const created = await keelson(
        `router create exit --network lan --external-network nat --tenant ${tenant} -o json`,
      )

      routers[tenant] = JSON.parse(created).router.status.exitAddress
    }

    const target = (await credentials()).endpoints.find((one: string) =>
      one.startsWith('192.0.2.2'),
    )

    const service = await kubectl(
      '-n tenant-shop get service postgres-db-vms -o jsonpath={.spec.clusterIP}',
    )

    const pod = await kubectl('-n tenant-shop get pod postgres-db-1 -o jsonpath={.status.podIP}')

    for (const gateway of ['a', 'b']) {
      await expect.poll(() => reachesFromVm(gateway, routers.shop!, target), SLOWLY).toBe(true)

      for (const closed of [target, `${service}:5432`, `${pod}:5432`]) {
        expect(await reachesFromVm(gateway, routers.bank!, closed), closed).toBe(false)
      }
    }
  })

  it('an outside workstation reaches an app only at the address that its `external` field provides', async () => {
    const connects = async (address: string) =>
      (await site.exec(['timeout', '3', 'bash', '-c', `</dev/tcp/${address}/5432`])).code === 0

    await keelson(`app update ${DATABASE} --set external=true`)
    await expect.poll(() => connects('192.0.2.201'), SLOWLY).toBe(true)
    expect(await connects('192.0.2.200')).toBe(false)
  })

  it('isolates tenants from each other and from the nodes', async () => {
    await keelson('tenant create shop-dev --parent shop')
    const shop = await startPod('shop', 'web', 'a')
    const shared = await startPod('shop', 'shared', 'a', { 'cozystack.io/service': 'etcd' })
    const child = await startPod('shop-dev', 'web', 'b')
    const bank = await startPod('bank', 'web', 'a')
    const farBank = await startPod('bank', 'far', 'b')
    const database = 'postgres-db-rw.tenant-shop.svc.cluster.local 5432'
    const nodes = [22, 179, 2379, 2480, 7443, 10_250].map((port) => `192.0.2.11 ${port}`)
    nodes.push('192.0.2.12 22', '10.244.0.1 22', '192.0.2.200 5432')

    const server = '192.0.2.13 22'
    await expectReach('bank', [bank, farBank], [shop, shared, child, database, server, ...nodes])

    await keelson('cluster settings set network.tenant-lan-access=192.0.2.13:22')
    await expectReach('shop', [shop, child, database, server], [bank, farBank, ...nodes])
    await expectReach('shop-dev', [shared], [shop, bank, farBank, database, ...nodes])

    expect(await pings('bank', '192.0.2.13')).toBe(false)
    for (const pod of [shop, child]) expect(await pings('bank', pod.split(' ')[0]!)).toBe(false)

    // Pausing kube-router keeps its rules away for the whole probe.
    await site.server('a').ok('pkill -STOP -f run-service-prox[y]; nft flush ruleset')

    const open = await reachable('bank', [shop, shared, child, ...nodes])
    await site.server('a').ok('pkill -CONT -f run-service-prox[y]')
    expect(open).toEqual([])
    await expectReach('shop', [child, database], [bank, farBank, ...nodes])
  })
}

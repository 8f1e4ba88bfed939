/** The VirtualPrivateClouds of two tenants. */
import { expect, it } from 'vitest'
import { eventually, type Tenant, type TestApp, testApp } from '../apps/tenant.ts'
import { type Host, NETWORKS, requestHost, startHost } from './hosts.ts'

const KIND = 'VirtualPrivateCloud'
/** All subnets have one size: only Kube-OVN's patched OVN routes between different sizes. */
const WEB = { cidr: '10.1.0.0/24' }
/** These names have the same VPC ID in tenant-apps and tenant-bank. */
const [SHOP, SHOP_TWIN] = ['net2336', 'net562']

async function fromProgress(vpc: TestApp, prefix: string): Promise<string> {
  return new RegExp(`${prefix} ([^;]+)`).exec((await vpc.status()).progress)![1]!
}

/** Starts a host in a /24 subnet, with a route to the other subnets. */
async function attach(
  tenant: Tenant,
  vpc: TestApp,
  subnet: string,
  name: string,
  address: string,
): Promise<Host> {
  const network = await fromProgress(vpc, `${subnet} is network`)
  const provider = `${network}.${tenant.namespace}.ovn.kubernetes.io`
  return startHost(tenant, name, {
    [NETWORKS]: JSON.stringify([{ name: network, namespace: tenant.namespace }]),
    [`${provider}/ip_address`]: address,
    [`${provider}/routes`]: JSON.stringify([
      { dst: '10.0.0.0/12', gw: address.replace(/\d+$/, '1') },
    ]),
  })
}

/** Also fails for packets that pass in one direction only. */
async function expectIsolated(from: Host, to: Host, address: string): Promise<void> {
  const before = await to.pingsReceived()
  expect(await from.ping(address)).toBe(false)
  expect(await to.pingsReceived()).toBe(before)
}

export function vpcTests(apps: () => Tenant, bank: () => Tenant): void {
  const shop = testApp(apps, KIND, SHOP)
  const ledger = testApp(bank, KIND, 'ledger')
  const toShop = [{ tenantNamespace: 'tenant-apps', vpcName: SHOP }]
  const toLedger = [{ tenantNamespace: 'tenant-bank', vpcName: 'ledger' }]
  let shopWeb: Host
  let shopData: Host
  let bankWeb: Host
  let bankVault: Host

  it('keeps the traffic of two tenants apart although their VPCs use the same address', async () => {
    await shop.apply({ subnets: { web: WEB, data: { cidr: '10.2.0.0/24' } } })
    await ledger.apply({ subnets: { web: WEB, vault: { cidr: '10.3.0.0/24' } } })
    ;[shopWeb, shopData, bankWeb, bankVault] = await Promise.all([
      attach(apps(), shop, 'web', 'shop-web', '10.1.0.10'),
      attach(apps(), shop, 'data', 'shop-data', '10.2.0.10'),
      attach(bank(), ledger, 'web', 'bank-web', '10.1.0.10'),
      attach(bank(), ledger, 'vault', 'bank-vault', '10.3.0.10'),
    ])
    await eventually(() => shopData.fetch('10.1.0.10')).toEqual('shop-web')
    await eventually(() => bankVault.fetch('10.1.0.10')).toEqual('bank-web')
    await eventually(() => shopData.ping('10.1.0.10')).toEqual(true)
    expect(await shopWeb.pingsReceived()).toBeGreaterThan(0)
    expect(await bankWeb.pingsReceived()).toBe(0)
    await expectIsolated(bankWeb, shopData, '10.2.0.10')
  })

  it("refuses pods that name the other tenant's attachment or subnet", async () => {
    const theirs = await fromProgress(shop, 'data is network')
    const own = await fromProgress(ledger, 'web is network')
    const attempts = [
      { [NETWORKS]: `tenant-apps/${theirs}` },
      { [NETWORKS]: JSON.stringify([{ name: theirs, namespace: 'tenant-apps' }]) },
      { 'v1.multus-cni.io/default-network': `tenant-apps/${theirs}` },
      { 'ovn.kubernetes.io/logical_switch': theirs },
      { [NETWORKS]: own, [`${own}.tenant-bank.ovn.kubernetes.io/logical_switch`]: theirs },
    ]

    for (const annotations of attempts) {
      const { body } = await requestHost(bank(), 'stranger', annotations)
      expect(body.message).toContain('must name networks of tenant-bank')
    }
  })

  it("refuses a VPC that has the same ID as another tenant's VPC", async () => {
    const twin = testApp(bank, KIND, SHOP_TWIN)
    await twin.apply(
      { subnets: { web: { cidr: '10.4.0.0/24' } } },
      /^Refused: .*under another name/,
    )
    await twin.remove()

    const { version } = await shop.status()
    const { body } = await apps().node.ask('GET', `/apis/kubeovn.io/v1/vpcs/${version}`)
    expect(body.metadata.deletionTimestamp).toBeUndefined()
    expect(body.spec.namespaces).toEqual(['tenant-apps'])
    expect(body.status.subnets).toHaveLength(2)
  })

  it("reports invalid subnets without interrupting the VPC's traffic", async () => {
    await shop.apply({ subnets: { web: { cidr: '10.5.0.0/24' } } }, /^Refused: .*keep its gateway/)
    await shop.apply({ subnets: { web: WEB, bad: { cidr: '10.0.0.0/8' } } }, /^Refused: .*overlaps/)
    await shop.apply({ subnets: { bad: { cidr: '224.0.0.0/24' } } }, /^Progressing: .*multicast/)
    await eventually(() => shopData.fetch('10.1.0.10')).toEqual('shop-web')
    await shop.apply({ subnets: { bad: null } })

    const network = await fromProgress(shop, 'web is network')
    const host = await startHost(apps(), 'neighbor', { [NETWORKS]: network })
    await eventually(() => host.fetch('10.1.0.10')).toEqual('shop-web')
    await host.remove()
  })

  it('connects two VPCs only while each lists the other as a peer', async () => {
    await ledger.apply({ peers: toShop })
    const viaShop = await fromProgress(ledger, `next hop to ${SHOP} is`)
    await ledger.apply({ routes: [{ cidr: '10.2.0.0/24', nextHopIP: viaShop }] })
    expect((await ledger.status()).conditions[1].message).toContain('does not list this VPC')
    await expectIsolated(bankVault, shopData, '10.2.0.10')

    await shop.apply({ peers: toLedger })

    const viaLedger = await fromProgress(shop, 'next hop to ledger is')
    await shop.apply({ routes: [{ cidr: '10.3.0.0/24', nextHopIP: viaLedger }] })
    await eventually(() => bankVault.fetch('10.2.0.10')).toEqual('shop-data')
    await eventually(async () => (await ledger.status()).conditions.length).toEqual(1)

    await shop.apply({ peers: [] })
    await eventually(() => bankVault.ping('10.2.0.10')).toEqual(false)
    await expectIsolated(bankVault, shopData, '10.2.0.10')
    await shop.apply({ peers: toLedger })
    await eventually(() => shopData.fetch('10.3.0.10')).toEqual('bank-vault')
  })

  it('ends the peering of a deleted VPC, and reuses its name once its pods are gone', async () => {
    await apps().ask(
      'DELETE',
      `/apis/apps.cozystack.io/v1alpha1/namespaces/tenant-apps/virtualprivateclouds/${SHOP}`,
    )
    await eventually(shop.status).toEqual('Failure')
    await eventually(() => bankVault.ping('10.2.0.10')).toEqual(false)

    const subnets = { web: { cidr: '10.6.0.0/24' }, data: { cidr: '10.2.0.0/24' } }
    await shop.apply({ subnets }, /^Progressing: .*the previous web is being deleted/)
    await Promise.all([shopWeb.remove(), shopData.remove()])
    await shop.reaches(/^Ready/)
    ;[shopWeb, shopData] = await Promise.all([
      attach(apps(), shop, 'web', 'new-web', '10.6.0.10'),
      attach(apps(), shop, 'data', 'new-data', '10.2.0.10'),
    ])
    await eventually(() => shopWeb.fetch('10.2.0.10')).toEqual('new-data')
    await expectIsolated(bankVault, shopData, '10.2.0.10')
  })

  it('deleting the VPCs leaves nothing behind in Kubernetes or OVN', async () => {
    const inOvn = async (): Promise<boolean> =>
      /(vpc|subnet)-/.test(
        await apps().node.kubectl(
          'exec',
          '-n',
          'cozy-kubeovn',
          'daemonset/ovs-ovn',
          '--',
          'ovn-nbctl',
          'show',
        ),
      )

    expect(await inOvn()).toBe(true)
    await Promise.all([shopWeb, shopData, bankWeb, bankVault].map((host) => host.remove()))
    await Promise.all([shop.remove(), ledger.remove()])
    await eventually(inOvn).toEqual(false)
  })
}

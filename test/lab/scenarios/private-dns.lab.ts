/**
 * DNS on a shared network: the coordinator's desired state on real OVN, queried by guests in
 * network namespaces. Boots no node.
 */
import { presentSpecs } from '@keelson/shared/node-items'
import { expect, it, onTestFinished } from 'vitest'
import { createTestNodes } from '../../../agent/src/networks/ovn/testing/index.ts'
import { startCluster } from '../../requests/cluster.ts'
import { nic, vm } from '../../requests/examples.ts'
import { installTools } from '../../suites/packages.ts'

const SPEC = {
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', dhcp: {} }],
  sharedWithChildren: true,
  isolatePorts: true,
  domain: 'cloud.internal',
}

const VMS = {
  'shop/web': '10.1.0.11',
  'bank/web': '10.1.0.12',
  'bank/payroll': '10.1.0.13',
  mirror: '10.1.0.14',
}

it("DNS on a shared network resolves a tenant's own VMs and those of the network's owner, but no others", async () => {
  installTools(['agent/src/networks/ovn'])
  await using cluster = await startCluster({ nodeCount: 1 })

  for (const name of ['shop', 'bank']) {
    await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  }

  await cluster.call('CreateNetwork', { name: 'cloud', spec: SPEC })

  for (const [name, address] of Object.entries(VMS)) {
    await cluster.call('CreateVirtualMachine', { ...vm('any', nic('cloud', address)), name })
  }

  const world = await createTestNodes(1)
  onTestFinished(() => world.stop())

  const items = () => cluster.agents[0]!.desired()!.items!.filter(({ kind }) => kind !== 'machine')
  const apply = () =>
    world.want(({ node, tunnelAddress }) =>
      items().map((item) => ({ ...item, spec: { ...item.spec, node, tunnelAddress } })),
    )

  await apply()

  /** Starts a guest. Its lookups try the name in each search domain from DHCP, then as it is. */
  async function resolverOf(name: string, address: string) {
    const ports = [...presentSpecs('port', items())]
    const [port, { macAddress }] = ports.find(([, spec]) => spec.addresses.includes(address))!
    const guest = await world.hosts[0]!.plug({
      name,
      port,
      macAddress,
      addresses: [`${address}/24`],
    })

    const { dns = '', search = '' } = await guest.askDhcp()
    await guest.run('ip', 'route', 'add', dns, 'dev', 'eth0')

    return async (host: string): Promise<string | undefined> => {
      const type = host.endsWith('.arpa') ? '-type=ptr' : '-type=a'
      const names = [...search.split(' ').map((domain) => `${host}.${domain}`), host]
      const answers = await Promise.all(
        names.map((one) => guest.run('busybox', 'nslookup', type, one, dns).catch(() => '')),
      )

      return /(?:Address: |name = )(10\.\S+|[a-z]\S+)/.exec(answers.join('\n'))?.[1]
    }
  }

  const shop = await resolverOf('shop', VMS['shop/web'])
  const bank = await resolverOf('bank', VMS['bank/web'])
  const names = ['payroll', 'payroll.bank', 'payroll.bank.cloud.internal']
  const reverse = '13.0.1.10.in-addr.arpa'

  await expect.poll(() => shop('web')).toBe(VMS['shop/web'])
  expect(await bank('web')).toBe(VMS['bank/web'])
  expect(await Promise.all(names.map(bank))).toEqual(names.map(() => VMS['bank/payroll']))
  expect(await shop('mirror')).toBe(VMS.mirror)
  expect(await shop('14.0.1.10.in-addr.arpa')).toBe('mirror.cloud.internal')
  expect(await Promise.all([...names, reverse].map(shop))).toEqual(Array(4).fill(undefined))

  await cluster.call('UpdateNetwork', { name: 'cloud', spec: { ...SPEC, shareNames: true } })
  await apply()
  await expect.poll(() => shop('payroll.bank')).toBe(VMS['bank/payroll'])
  expect(await shop(reverse)).toBe('payroll.cloud.internal')
})

/**
 * A Debian 13 container with real cloud-init, netplan and systemd-networkd gets a routed IPv6
 * address from real OVN, with the seed that a VM gets. The upstream router has static routes.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createTestNodes, type TestNodes } from '../../../agent/src/networks/ovn/testing/index.ts'
import { upstreamRoutes } from '../../../coordinator/src/kinds/networks/network/upstream-routes.ts'
import { buildCloudInitSeed } from '../../../coordinator/src/kinds/vms/cloud-init/index.ts'
import { createRoutedWorld, EXIT, GATEWAYS, subnet } from '../../networks/routed-world.ts'
import { OUTSIDE, startUpstream, type Upstream } from '../../networks/upstream-router.ts'
import { installTools } from '../../suites/packages.ts'
import { type Containers, startContainers } from '../containers.ts'
import { build } from '../fresh-containers.ts'

/** systemd-nspawn shows the host's links in /sys, where cloud-init looks for the MAC address. */
const OWN_LINKS = `[Unit]
DefaultDependencies=no
Before=cloud-init-main.service cloud-init-local.service systemd-networkd.service
[Service]
Type=oneshot
ExecStart=mount --mkdir -t sysfs -o ro sysfs /run/sysfs
ExecStart=mount --bind /run/sysfs/class/net /sys/class/net
ExecStart=mount --bind /run/sysfs/devices/virtual/net /sys/devices/virtual/net
`

/** The image leaves the network to the lab, whose link gives up the name of the VM's interface. */
const PREPARE = `sed -i /^network:/d /etc/cloud/cloud.cfg.d/90-lab.cfg
  rm /etc/cloud/cloud-init.disabled
  systemctl enable systemd-networkd
  # netplan matches the permanent MAC address, which a veth lacks.
  mkdir /etc/systemd/network/10-netplan-eth0.network.d
  printf '[Match]\\nPermanentMACAddress=\\n' >/etc/systemd/network/10-netplan-eth0.network.d/veth.conf
  systemctl add-wants sysinit.target own-links.service
  ip link set eth0 down
  ip link set eth0 name lab0`

/** Prints the address that the outside host sees. */
const ASK_OUTSIDE = `python3 -c "import urllib.request as web
print(web.urlopen('http://[${OUTSIDE.ipv6}]/cgi-bin/caller', timeout=2).read().decode())" || true`

const MODES = [
  { name: 'dhcpv6', slaac: false },
  { name: 'slaac', slaac: true },
] as const

const world = createRoutedWorld()
let site: Containers
let nodes: TestNodes
let upstream: Upstream

beforeAll(async () => {
  installTools(['test/networks'])
  const names = MODES.map(({ name }) => name)
  site = await startContainers({ names, image: build('test/lab/image/cloud-init-container') })
  nodes = await createTestNodes(1, GATEWAYS)
  upstream = await startUpstream(nodes.hosts)

  for (const [index, { name, slaac }] of MODES.entries()) {
    const dhcp = { leaseSeconds: 0, dnsServers: [], searchDomains: [], ntpServers: [], routes: [] }
    world.network(name, {
      subnets: [{ ...subnet(`10.${index + 1}.0.0/24`), dhcp }],
      ipv6From: 'public',
      slaac,
    })
    world.vm(name, GATEWAYS[0]!, [name])
  }

  world.router('edge', { networks: names, exit: EXIT })
  world.tell()
  await nodes.want(({ node }) => deriveDesiredState(world.state, node).items ?? [])

  for (const { destination, nextHop } of upstreamRoutes(
    world.state,
    world.state.table('router').get('edge')!,
  )) {
    await upstream.router.run('ip', 'route', 'add', destination, 'via', nextHop)
  }
})
afterAll(() => Promise.all([site?.stop(), nodes?.stop(), upstream?.stop()]))

it.each(MODES)('a guest gets its IPv6 address and default route by $name', async ({ name }) => {
  const guest = site.server(name)
  const vm = world.state.virtualMachines.get(name)!
  const { ipAddresses, macAddress } = vm.status.interfaces[0]!

  const seed = join(guest.root, 'var/lib/cloud/seed/nocloud')
  const files = buildCloudInitSeed(world.state, {
    ...vm,
    spec: { ...vm.spec, cloudInit: { userData: '', sshKeys: [] } },
  })!

  await mkdir(seed, { recursive: true })
  for (const [file, content] of Object.entries(files)) await writeFile(join(seed, file), content)
  await writeFile(join(guest.root, 'etc/systemd/system/own-links.service'), OWN_LINKS)
  await guest.ok(PREPARE)
  await guest.kill()

  // The userspace datapath does not finish checksums that were left to the hardware.
  const { runner, vsctl } = nodes.hosts[0]!.vswitch
  const namespace = `${site.namespace}-${name}`
  const connect = `ip link add ${name} up type veth peer eth0 \
      address ${macAddress} netns ${namespace}
    ip netns exec ${namespace} ethtool -K eth0 tx off`

  await runner.run({ file: 'sh', args: ['-ec', connect], timeoutMs: 300_000 })
  vsctl(
    'add-port',
    'br-keelson',
    name,
    '--',
    'set',
    'Interface',
    name,
    `external_ids:iface-id=${vm.meta.uid}-eth0`,
  )
  await guest.boot()

  await expect.poll(() => guest.ok(ASK_OUTSIDE), { interval: 2_000 }).toBe(`[${ipAddresses[1]}]`)
  expect(await guest.ok('ip -6 route show default')).toContain('proto ra')
})

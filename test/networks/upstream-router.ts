/**
 * An upstream router that runs FRR, and a host behind it, each in its own network namespace. The
 * router is also the switch of the external network.
 */

import { existsSync } from 'node:fs'
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../agent/src/networks/bridges/switch-fixture.ts'
import type { TestNode } from '../../agent/src/networks/ovn/testing/index.ts'
import { createNamespace, type Namespace } from '../../agent/src/networks/ovn/testing/namespaces.ts'

/** The addresses of the host behind the router. */
export const OUTSIDE = { ipv4: '203.0.113.2', ipv6: '2001:db8:ffff::2' } as const
/** The router's address and AS number. */
export const PEER = { address: '192.0.2.1', asn: 64_500 } as const
/** Has the characters that mean something in BIRD's configuration. */
export const PASSWORD = "p;a}s{s#'$w/*d"

const BGP_CONFIG = `router bgp ${PEER.asn}
 bgp router-id ${PEER.address}
 no bgp ebgp-requires-policy
 no bgp network import-check
 neighbor nodes peer-group
 neighbor nodes remote-as 64512
 neighbor nodes password ${PASSWORD}
 neighbor nodes bfd
 neighbor 192.0.2.21 peer-group nodes
 neighbor 192.0.2.22 peer-group nodes
 neighbor 192.0.2.254 peer-group nodes
 neighbor 2001:db8::ffff peer-group nodes
 address-family ipv4 unicast
  network 203.0.113.0/24
 exit-address-family
 address-family ipv6 unicast
  neighbor nodes activate
 exit-address-family
`

/** Responds with the client's address. */
const CALLER_SCRIPT = '#!/bin/sh\nprintf "Content-Type: text/plain\\n\\n$REMOTE_ADDR"\n'

/** The router and the outside host. */
export interface Upstream {
  readonly router: Namespace
  readonly outside: Namespace
  /** The routes that the router has learned, as "DESTINATION via NEXT_HOP", sorted. */
  routes(): Promise<readonly string[]>
  /** The addresses of the speakers that announce a route, sorted. */
  speakersOf(destination: string): Promise<readonly string[]>
  /** The name of the guest that the outside host reaches at an address; "" if none answers. */
  ask(address: string): Promise<string>
  stop(): Promise<void>
}

/** Gives each node the bridge "br-ext", by default with an address from .21, and starts FRR. */
export async function startUpstream(
  nodes: readonly TestNode[],
  { hasAddresses = true } = {},
): Promise<Upstream> {
  const [router, outside] = [await createNamespace(), await createNamespace()]
  const directory = await mkdtemp(join(tmpdir(), 'keelson-upstream-'))

  await connectOutside(router, outside)

  for (const [index, node] of nodes.entries()) {
    await connectNode(router, node, hasAddresses ? `192.0.2.${21 + index}` : undefined)
  }

  await mkdir(join(directory, 'cgi-bin'))
  await writeFile(join(directory, 'cgi-bin/caller'), CALLER_SCRIPT, { mode: 0o700 })
  outside.serve('busybox', 'httpd', '-f', '-p', '80', '-h', directory)
  await startFrr(router, directory)

  return {
    router,
    outside,
    async routes() {
      const tables = await Promise.all(
        ['-4', '-6'].map((family) =>
          router.run('ip', '-j', family, 'route', 'show', 'proto', 'bgp'),
        ),
      )

      const routes: { dst: string; gateway: string }[] = tables.flatMap((text) => JSON.parse(text))
      return routes.map(({ dst, gateway }) => `${dst} via ${gateway}`).sort()
    },
    async speakersOf(destination) {
      const family = destination.includes(':') ? 'ipv6' : 'ipv4'
      const show = `show bgp ${family} unicast ${destination} json`
      const text = await router.run(
        'vtysh',
        '--vty_socket',
        join(directory, 'frr'),
        '--config_dir',
        directory,
        '-d',
        'bgpd',
        '-c',
        show,
      )

      const { paths = [] }: { paths?: { peer: { peerId: string } }[] } = JSON.parse(text)
      return paths.map(({ peer }) => peer.peerId).sort()
    },
    ask(address) {
      const url = `http://${address.includes(':') ? `[${address}]` : address}/name`
      return outside.run('timeout', '1', 'busybox', 'wget', '-qO-', url).catch(() => '')
    },
    async stop() {
      await Promise.all([router.stop(), outside.stop()])
      await rm(directory, { recursive: true, force: true })
    },
  }
}

async function connectOutside(router: Namespace, outside: Namespace): Promise<void> {
  await router.run(
    'sh',
    '-ec',
    `echo 1 >/proc/sys/net/ipv4/ip_forward
    echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
    ip link add street address 02:00:00:00:00:01 up type bridge mcast_snooping 0
    ip address add ${PEER.address}/24 dev street
    ip address add 2001:db8::1/64 dev street nodad
    ethtool -K street tx off
    ip link add world up type veth peer name eth0 netns ${outside.pid}
    ip address add 203.0.113.1/24 dev world
    ip address add 2001:db8:ffff::1/64 dev world nodad`,
  )

  // The userspace datapath does not finish checksums that were left to the hardware.
  await outside.run(
    'sh',
    '-ec',
    `ip link set eth0 up
    ethtool -K eth0 tx off
    ip address add ${OUTSIDE.ipv4}/24 dev eth0
    ip address add ${OUTSIDE.ipv6}/64 dev eth0 nodad
    ip route add default via 203.0.113.1
    ip route add default via 2001:db8:ffff::1`,
  )
}

async function connectNode(
  router: Namespace,
  { node, vswitch }: TestNode,
  address: string | undefined,
): Promise<void> {
  await router.run(
    'ip',
    'link',
    'add',
    node,
    'master',
    'street',
    'up',
    'type',
    'veth',
    'peer',
    'name',
    'street',
    'netns',
    String(vswitch.pid),
  )

  // With the userspace datapath, the node's kernel sees the port's packets too.
  vswitch.ip('link', 'set', 'street', 'arp', 'off', 'up')
  vswitch.vsctl('add-br', 'br-ext', '--', 'set', 'Bridge', 'br-ext', 'datapath_type=netdev')
  vswitch.vsctl('add-port', 'br-ext', 'street')
  if (address === undefined) return

  vswitch.ip('address', 'add', `${address}/24`, 'dev', 'br-ext')
  vswitch.ip('link', 'set', 'br-ext', 'up')
}

/** FRR has fixed paths under /run and /var/tmp, so its daemons see `directory` in both places. */
async function startFrr(router: Namespace, directory: string): Promise<void> {
  await mkdir(join(directory, 'frr'))
  await chmod(directory, 0o755)
  await chmod(join(directory, 'frr'), 0o777)
  await writeFile(join(directory, 'vtysh.conf'), '')

  for (const daemon of ['zebra', 'bfdd', 'bgpd']) {
    await writeFile(join(directory, `${daemon}.conf`), daemon === 'bgpd' ? BGP_CONFIG : '')

    const script = `mount --bind "$0" /run && mount --bind /run /var/tmp &&
      exec /usr/lib/frr/${daemon} --config_file /run/${daemon}.conf --vty_port 0`

    router.serve('unshare', '--mount', 'sh', '-c', script, directory)
    await until(() => existsSync(join(directory, 'frr', `${daemon}.vty`)))
  }
}

/**
 * Creates the metadata service's endpoint in each tenant network: a network namespace, because
 * tenants' addresses overlap, linked to the integration bridge.
 */
import { createHash } from 'node:crypto'
import type { Server } from 'node:net'
import {
  type CommandRunner,
  findTool,
  type ListenEndpoint,
  listenInNamespace,
} from '@keelson/shared/exec'
import { METADATA_ADDRESS, metadataMacAddress, metadataPortUid } from '../../networks/ovn/index.ts'
import type { MetadataNetwork } from './guests.ts'

export interface MetadataEndpointDeps {
  readonly node: string
  readonly runner: CommandRunner
  /** The directory of the agent's OVN daemons, which is unique among the agents on a computer. */
  readonly directory: string
  readonly switchSocket: string
  /** Packets are forwarded by Open vSwitch itself, not by the kernel. */
  readonly isUserspace: () => boolean
  /** Command that opens a port and hands it over. */
  readonly helper: readonly string[]
}

/** An existing endpoint. */
export interface MetadataEndpoint {
  listen(place: ListenEndpoint): Promise<Server>
  /** When its namespace was made: who listens in another one is not heard here. */
  readonly made: string
}

/** What has to be known of a network. */
type About = Pick<MetadataNetwork, 'key' | 'subnets'>

/** The endpoints of a node. */
export interface MetadataEndpoints {
  /** Takes away what is not for one of these networks. */
  keepOnly(networks: readonly string[], signal: AbortSignal): Promise<void>
  /** Makes the door to a network, or what lacks of it. */
  make(network: string, about: About, signal: AbortSignal): Promise<MetadataEndpoint>
}

const TIMEOUT_MS = 15_000
const NAMESPACES = '/run/netns'
/** A namespace inherits forwarding from the host. Guests could then bypass their ACLs. */
export const DISABLE_ROUTING = `cd /proc/sys/net
for file in ipv4/ip_forward ipv?/conf/*/forwarding ipv6/conf/*/accept_ra; do
  if [ -e "$file" ]; then echo 0 >"$file"; fi
done`

const digest = (text: string, length: number) =>
  createHash('sha256').update(text).digest('hex').slice(0, length)

/** Manages the endpoints of a real node. */
export function openMetadataEndpoints(node: MetadataEndpointDeps): MetadataEndpoints {
  const prefix = `keelson-${digest(node.directory, 4)}-`
  const nameOf = (network: string) => `${prefix}${digest(network, 6)}`
  const linkOf = (name: string) => `md${name.replaceAll('-', '').slice(-10)}`

  async function run(signal: AbortSignal, file: string, ...args: string[]): Promise<string> {
    const { stdout } = await node.runner.run({ file, args, timeoutMs: TIMEOUT_MS, signal })
    return stdout
  }

  const change = (signal: AbortSignal, ...args: string[]) =>
    run(signal, 'ovs-vsctl', `--db=unix:${node.switchSocket}`, '--timeout=10', '--no-wait', ...args)

  async function list(signal: AbortSignal): Promise<readonly string[]> {
    if (!(await findTool('ip'))) return []

    const names = (await run(signal, 'ip', 'netns', 'list')).split('\n')
    return names.map((line) => line.replace(/ .*/, '')).filter((name) => name.startsWith(prefix))
  }

  /** Creates the veth pair, or completes one whose setup was interrupted. */
  async function connect(name: string, signal: AbortSignal): Promise<void> {
    const link = linkOf(name)
    const peer = ['type', 'veth', 'peer', 'name', 'eth0', 'netns', name]
    const links = await run(signal, 'ip', '-n', name, '-o', 'link', 'show')
    if (!links.includes('eth0@')) await run(signal, 'ip', 'link', 'add', link, ...peer)

    await run(signal, 'ip', 'link', 'set', link, 'up')

    // Open vSwitch does not finish checksums that were left to the hardware.
    if (node.isUserspace()) {
      await run(signal, 'ip', 'netns', 'exec', name, 'ethtool', '-K', 'eth0', 'tx', 'off')
    }

    const own = ['address', 'replace', `${METADATA_ADDRESS}/32`, 'dev', 'eth0']
    await run(signal, 'ip', '-n', name, ...own)
  }

  return {
    async keepOnly(networks, signal) {
      const wanted = new Set(networks.map(nameOf))
      for (const name of await list(signal)) {
        if (wanted.has(name)) continue

        await change(signal, '--if-exists', 'del-port', linkOf(name))
        await run(signal, 'ip', 'netns', 'delete', name)
      }
    },
    async make(network, { key, subnets }, signal) {
      const name = nameOf(network)
      const link = linkOf(name)
      if (!(await list(signal)).includes(name)) await run(signal, 'ip', 'netns', 'add', name)

      await run(signal, 'ip', 'netns', 'exec', name, 'sh', '-ec', DISABLE_ROUTING)

      const addresses = await run(signal, 'ip', '-n', name, '-o', 'address', 'show')
      if (!addresses.includes(METADATA_ADDRESS)) await connect(name, signal)

      const mac = metadataMacAddress(key)
      await run(signal, 'ip', '-n', name, 'link', 'set', 'eth0', 'address', mac, 'up')

      for (const subnet of subnets) {
        await run(signal, 'ip', '-n', name, 'route', 'replace', subnet, 'dev', 'eth0')
      }

      const id = `external_ids:iface-id=${JSON.stringify(metadataPortUid(network))}`
      const plug = ['--may-exist', 'add-port', 'br-keelson', link]
      await change(signal, ...plug, '--', 'set', 'Interface', link, id)

      const made = await run(signal, 'stat', '--format=%i %w', `${NAMESPACES}/${name}`)
      return {
        made,
        listen: (place) => listenInNamespace(name, place, node.helper),
      }
    },
  }
}

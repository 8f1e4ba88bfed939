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
  /** The command that opens a listening socket in a namespace and passes it to the agent. */
  readonly helper: readonly string[]
}

/** An existing endpoint. */
export interface MetadataEndpoint {
  listen(endpoint: ListenEndpoint): Promise<Server>
  /** The namespace's inode and creation time. If they change, the listener must be reopened. */
  readonly namespaceId: string
}

type NetworkSettings = Pick<MetadataNetwork, 'key' | 'subnets'>

/** The endpoints of a node. */
export interface MetadataEndpoints {
  /** Removes the endpoints of all other networks. */
  keepOnly(networks: readonly string[], signal: AbortSignal): Promise<void>
  /** Creates a network's endpoint, or completes a partial one. */
  ensure(network: string, settings: NetworkSettings, signal: AbortSignal): Promise<MetadataEndpoint>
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

/**
 * Manages the metadata service's endpoints on this node. A tenant network's endpoint is a network
 * namespace that has the metadata address, and a veth pair to the OVN integration bridge.
 */
export function openMetadataEndpoints(node: MetadataEndpointDeps): MetadataEndpoints {
  // Names are derived from hashes. The prefix marks the namespaces that belong to this agent.
  const prefix = `keelson-${digest(node.directory, 4)}-`
  const namespaceOf = (network: string) => `${prefix}${digest(network, 6)}`
  const linkOf = (name: string) => `md${name.replaceAll('-', '').slice(-10)}`

  async function run(signal: AbortSignal, file: string, ...args: string[]): Promise<string> {
    const { stdout } = await node.runner.run({ file, args, timeoutMs: TIMEOUT_MS, signal })
    return stdout
  }

  const runVsctl = (signal: AbortSignal, ...args: string[]) =>
    run(signal, 'ovs-vsctl', `--db=unix:${node.switchSocket}`, '--timeout=10', '--no-wait', ...args)

  async function listNamespaces(signal: AbortSignal): Promise<readonly string[]> {
    if (!(await findTool('ip'))) return []

    const names = (await run(signal, 'ip', 'netns', 'list')).split('\n')
    return names.map((line) => line.replace(/ .*/, '')).filter((name) => name.startsWith(prefix))
  }

  /**
   * Creates the veth pair between the host and the namespace `name`, and gives its inner end the
   * metadata address. Also completes a setup that was interrupted.
   */
  async function ensureVethPair(name: string, signal: AbortSignal): Promise<void> {
    const link = linkOf(name)
    const peer = ['type', 'veth', 'peer', 'name', 'eth0', 'netns', name]
    const links = await run(signal, 'ip', '-n', name, '-o', 'link', 'show')
    if (!links.includes('eth0@')) await run(signal, 'ip', 'link', 'add', link, ...peer)

    await run(signal, 'ip', 'link', 'set', link, 'up')

    // The userspace datapath does not complete offloaded checksums.
    if (node.isUserspace()) {
      await run(signal, 'ip', 'netns', 'exec', name, 'ethtool', '-K', 'eth0', 'tx', 'off')
    }

    const setAddress = ['address', 'replace', `${METADATA_ADDRESS}/32`, 'dev', 'eth0']
    await run(signal, 'ip', '-n', name, ...setAddress)
  }

  return {
    async keepOnly(networks, signal) {
      const wanted = new Set(networks.map(namespaceOf))
      for (const name of await listNamespaces(signal)) {
        if (wanted.has(name)) continue

        await runVsctl(signal, '--if-exists', 'del-port', linkOf(name))
        await run(signal, 'ip', 'netns', 'delete', name)
      }
    },
    async ensure(network, { key, subnets }, signal) {
      const name = namespaceOf(network)
      const link = linkOf(name)
      if (!(await listNamespaces(signal)).includes(name)) {
        await run(signal, 'ip', 'netns', 'add', name)
      }

      await run(signal, 'ip', 'netns', 'exec', name, 'sh', '-ec', DISABLE_ROUTING)

      // The metadata address is added last, so it shows that the veth pair's setup is complete.
      const addresses = await run(signal, 'ip', '-n', name, '-o', 'address', 'show')
      if (!addresses.includes(METADATA_ADDRESS)) await ensureVethPair(name, signal)

      const mac = metadataMacAddress(key)
      await run(signal, 'ip', '-n', name, 'link', 'set', 'eth0', 'address', mac, 'up')

      for (const subnet of subnets) {
        await run(signal, 'ip', '-n', name, 'route', 'replace', subnet, 'dev', 'eth0')
      }

      const id = `external_ids:iface-id=${JSON.stringify(metadataPortUid(network))}`
      const addPort = ['--may-exist', 'add-port', 'br-keelson', link]
      await runVsctl(signal, ...addPort, '--', 'set', 'Interface', link, id)

      const namespaceId = await run(signal, 'stat', '--format=%i %w', `${NAMESPACES}/${name}`)
      return {
        namespaceId,
        listen: (endpoint) => listenInNamespace(name, endpoint, node.helper),
      }
    },
  }
}

/**
 * Maintains the links on which a speaker has its assigned addresses. Each is an internal port of
 * the external network's bridge. It has routes only to the peers, so no other traffic takes it.
 */
import { createHash } from 'node:crypto'
import { isIPv6 } from 'node:net'
import type { CommandRunner } from '@keelson/shared/exec'
import { contains, parseIpAddress, parseSubnetOf } from '@keelson/shared/ip'
import { type BgpSpec, SPEAKER_LINK_PREFIX } from '@keelson/shared/node-items'
import { createTableKeeper } from '../../nftables/index.ts'
import { renderFilter } from './filter.ts'

/** The node's side of its BGP sessions, apart from BIRD. */
export interface SpeakerLinks {
  /** Sets up the links and the packet filter of these networks, and removes all others. */
  ensure(networks: readonly BgpSpec[]): Promise<void>
}

type Linked = BgpSpec & { readonly link: NonNullable<BgpSpec['link']> }

const TIMEOUT_MS = 60_000

const nameOf = ({ key }: BgpSpec): string => `${SPEAKER_LINK_PREFIX}${key}`

/** `socket` is that of Open vSwitch's database. */
export function createSpeakerLinks(runner: CommandRunner, socket: string): SpeakerLinks {
  const table = createTableKeeper(runner, 'keelson-bgp')
  /** What was set up, and how the kernel listed it afterward. */
  let applied: { readonly wanted: string; readonly listing: string } | undefined

  async function run(
    file: string,
    args: readonly string[],
    lines: readonly string[] = [],
    mayFail = false,
  ): Promise<string> {
    const input = lines.map((line) => `${line}\n`).join('')
    const acceptExitCodes = mayFail ? [0, 1] : [0]
    return (await runner.run({ file, args, input, acceptExitCodes, timeoutMs: TIMEOUT_MS })).stdout
  }

  const vsctl = (...args: readonly string[]) => run('ovs-vsctl', [`--db=unix:${socket}`, ...args])

  async function list(networks: readonly Linked[]): Promise<string> {
    const commands = networks
      .map(nameOf)
      .flatMap((name) => [`address show dev ${name}`, `route show table all dev ${name}`])

    return commands.length === 0 ? '' : run('ip', ['-force', '-batch', '-'], commands, true)
  }

  async function removeOthers(networks: readonly Linked[]): Promise<void> {
    const links: { ifname: string }[] = JSON.parse(await run('ip', ['-json', 'link']))
    const wanted = networks.map(nameOf)
    for (const { ifname } of links) {
      const isSpare = ifname.startsWith(SPEAKER_LINK_PREFIX) && !wanted.includes(ifname)
      if (isSpare) await vsctl('--if-exists', 'del-port', ifname)
    }
  }

  async function plugIn(network: Linked): Promise<void> {
    const name = nameOf(network)
    const { addresses, bridge, vlanId } = network.link

    const ports = (await vsctl('list-ports', bridge)).split('\n')
    if (!ports.includes(name)) await vsctl('--if-exists', 'del-port', name)

    const port = ['--may-exist', 'add-port', bridge, name]
    const tag = ['set', 'Port', name, `tag=${vlanId || '[]'}`]
    const link = ['set', 'Interface', name, 'type=internal', `mac="${macAddressOf(addresses[0]!)}"`]
    await vsctl(...port, '--', ...tag, '--', ...link)

    // Only the peers have a route, so the reverse path filter keeps everyone else out even while a
    // firewall has flushed our table. The link must not answer for other addresses or learn routes.
    const settings = (family: string, ...names: readonly string[]) =>
      names.map((one) => `/proc/sys/net/${family}/conf/${name}/${one}`)

    await run('tee', settings('ipv4', 'rp_filter', 'arp_ignore'), ['1'])
    // A kernel without IPv6 lacks these files.
    await run('tee', settings('ipv6', 'accept_ra'), ['0'], true)
    await run('tee', settings('ipv6', 'addr_gen_mode'), ['1'], true)
  }

  /** Leaves what is right, so that a restarted agent does not interrupt the sessions. */
  async function address(network: Linked): Promise<void> {
    const name = nameOf(network)
    const { addresses } = network.link
    const [{ addr_info }]: [{ addr_info: { local: string; prefixlen: number }[] }] = JSON.parse(
      await run('ip', ['-json', 'address', 'show', 'dev', name]),
    )

    const present = addr_info.map(({ local, prefixlen }) => `${local}/${prefixlen}`)
    const peers = network.peers
      .map((peer) => peer.address)
      .filter((peer) =>
        addresses.some((one) => contains(parseSubnetOf(one)!, parseIpAddress(peer)!)),
      )

    const routes: { dst: string }[] = JSON.parse(
      await run('ip', ['-json', 'route', 'show', 'table', 'all', 'dev', name, 'proto', 'static']),
    )

    await run(
      'ip',
      ['-batch', '-'],
      [
        ...routes
          .filter(({ dst }) => !peers.includes(dst))
          .map(({ dst }) => `route delete ${dst} dev ${name}`),
        ...present
          .filter((one) => !addresses.includes(one))
          .map((one) => `address delete ${one} dev ${name}`),
        `link set ${name} up`,
        ...addresses
          .filter((one) => !present.includes(one))
          .map(
            (one) =>
              `address add ${one} dev ${name} noprefixroute${isIPv6(one.split('/')[0]!) ? ' nodad' : ''}`,
          ),
        ...peers.map((peer) => `route replace ${peer} dev ${name} proto static`),
      ],
    )
  }

  return {
    async ensure(networks) {
      const linked = networks.filter((one): one is Linked => one.link !== undefined)

      // The filter comes first and goes last, so that no link is ever up without it.
      const needsFilter = linked.length > 0 || networks.some(({ bfd }) => bfd)
      if (needsFilter) await table.ensure(renderFilter())

      const wanted = JSON.stringify([
        needsFilter,
        linked.map(({ key, link, peers }) => [key, link, peers]),
      ])
      if (applied?.wanted === wanted && applied.listing === (await list(linked))) return

      applied = undefined
      await removeOthers(linked)

      for (const network of linked) {
        await plugIn(network)
        await address(network)
      }

      if (!needsFilter) await table.remove()

      applied = { wanted, listing: await list(linked) }
    },
  }
}

/** The same after a reboot, so that the peer's neighbor entry stays valid. */
function macAddressOf(address: string): string {
  const digest = createHash('sha256').update(address).digest('hex')
  return ['02', ...digest.slice(0, 10).match(/../g)!].join(':')
}

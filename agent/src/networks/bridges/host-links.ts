/**
 * Reads the node's links, addresses and routes, to determine what would lose connectivity if a link
 * joined a bridge.
 */
import type { LookupAddress } from 'node:dns'
import { lookup } from 'node:dns/promises'
import { readdir, readFile, readlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'

/** A route of the main table. */
export interface Route {
  /** Destination, such as "192.0.2.0". */
  readonly address: string
  readonly prefixLength: number
  readonly metric: number
  /** Name of the link that it leads to. */
  readonly link: string
}

/** The node's network configuration, as far as bridges depend on it. */
export interface NodeLinks {
  readonly names: readonly string[]
  /** Names of the links that a bond, bridge or VLAN stands on. */
  readonly lower: ReadonlyMap<string, readonly string[]>
  /** Name of the kernel's bond or bridge that a link is in. */
  readonly master: ReadonlyMap<string, string>
  /** Addresses by name of the link; without those that come and go with the network. */
  readonly addresses: ReadonlyMap<string, readonly string[]>
  readonly routes: readonly Route[]
  /** IP addresses of the coordinators whose names could be looked up. */
  readonly coordinators: readonly string[]
  /** Talos serves its API on every address, so `addresses` then has the autoconfigured ones too. */
  readonly isTalos?: boolean
}

/** Sources of information about a node's links. */
export interface LinkSources {
  /** Directory of links, as /sys/class/net is. */
  readonly links: string
  /** Directory of tables, as /proc/net is. */
  readonly tables: string
  /** Needed for the addresses, which no file exposes. */
  readonly runner: CommandRunner
  /** "host:port" of the coordinators. */
  readonly servers: readonly string[]
  readonly clock: Clock
  readonly isTalos?: boolean
}

/** Throws UNAVAILABLE if the kernel cannot be queried, because no change could then be checked. */
export async function readNodeLinks(sources: LinkSources): Promise<NodeLinks> {
  const { clock, isTalos = false, links, runner, servers, tables } = sources
  const table = (name: string) => readFile(join(tables, name), 'utf8')
  try {
    const names = await readdir(links)
    const relations = await Promise.all(names.map((name) => readRelations(join(links, name))))
    const known = relations.map((relation, index) => [names[index]!, relation] as const)

    // A kernel without IPv6 has no table for it.
    const routes6 = await table('ipv6_route').catch(() => '')
    return {
      names,
      lower: new Map(known.map(([name, { lower }]) => [name, lower])),
      master: new Map(known.flatMap(([name, { master }]) => (master ? [[name, master]] : []))),
      ...(isTalos && { isTalos }),
      addresses: await readAddresses(runner, { withAutoconfigured: isTalos }),
      routes: [...readRoutes4(await table('route')), ...readRoutes6(routes6)],
      coordinators: (await resolveCoordinators(servers, clock)).map(({ address }) => address),
    }
  } catch (cause) {
    throw new KeelsonError('UNAVAILABLE', 'the links of this node cannot be read', { cause })
  }
}

/** What a link stands on, and what it is in; a link that has just gone has neither. */
async function readRelations(path: string) {
  const entries = await readdir(path).catch((): string[] => [])
  const master = await readlink(join(path, 'master')).catch(() => undefined)
  const lower = entries.filter((entry) => entry.startsWith('lower_'))
  return {
    lower: lower.map((entry) => entry.slice('lower_'.length)),
    master: master && basename(master),
  }
}

/** What is read of `ip -json address`. */
interface ShownLink {
  readonly ifname: string
  readonly addr_info: readonly {
    readonly family: string
    readonly local: string
    readonly scope: string
    readonly dynamic?: boolean
  }[]
}

/**
 * Addresses by name of the link. IPv6 addresses that a router announces are left out by default:
 * every link that is up gets some.
 */
export async function readAddresses(
  runner: CommandRunner,
  { withAutoconfigured = false } = {},
): Promise<ReadonlyMap<string, readonly string[]>> {
  const shown = await runner.run({ file: 'ip', args: ['-json', 'address'], timeoutMs: 10_000 })
  const links = JSON.parse(shown.stdout) as readonly ShownLink[]
  return new Map(
    links.map(({ addr_info, ifname }) => {
      const kept = addr_info.filter(
        ({ dynamic, family, scope }) =>
          scope === 'global' && (withAutoconfigured || !(dynamic && family === 'inet6')),
      )

      return [ifname, kept.map(({ local }) => local)]
    }),
  )
}

/** The route leads nowhere (route.h). */
const REJECT = 0x200

function readRoutes4(table: string): readonly Route[] {
  return table
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [link = '', destination = '', , flags = '', , , metric, mask = ''] = line.split('\t')
      if (mask === '' || (Number.parseInt(flags, 16) & REJECT) !== 0) return []

      // The bytes are in little-endian order.
      const bytes = Buffer.from(destination, 'hex').reverse()
      const prefixLength = Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length
      return { address: bytes.join('.'), prefixLength, metric: Number(metric), link }
    })
}

function readRoutes6(table: string): readonly Route[] {
  return table.split('\n').flatMap((line) => {
    const [address = '', length = '', , , , metric = '', , , flags = '', link = ''] =
      line.split(/\s+/)
    if (link === '' || (Number.parseInt(flags, 16) & REJECT) !== 0) return []

    const prefixLength = Number.parseInt(length, 16)
    return { address: address6(address), prefixLength, metric: Number.parseInt(metric, 16), link }
  })
}

/** Formats 32 hex digits as an IPv6 address. */
function address6(digits: string): string {
  const groups = digits.match(/.{4}/g) ?? []
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1)
}

/** A node that boots without a reachable DNS server does not wait for it. */
const LOOKUP_MS = 3_000

/** An address of a coordinator, and the port that it listens on. */
export interface CoordinatorEndpoint {
  readonly address: string
  readonly port: number
}

/** Resolves "host:port" addresses, omitting names that do not resolve. */
export async function resolveCoordinators(
  servers: readonly string[],
  clock: Clock,
): Promise<readonly CoordinatorEndpoint[]> {
  const { promise: patience, resolve } = Promise.withResolvers<readonly LookupAddress[]>()
  const timer = clock.after(LOOKUP_MS, () => resolve([]))
  const found = servers.map(async (server) => {
    const colon = server.lastIndexOf(':')
    const host = server.slice(0, colon).replaceAll(/^\[|\]$/g, '')
    const port = Number(server.slice(colon + 1))
    const known = await Promise.race([patience, lookup(host, { all: true }).catch(() => [])])
    return known.map(({ address }) => ({ address, port }))
  })

  return (await Promise.all(found).finally(() => timer.cancel())).flat()
}

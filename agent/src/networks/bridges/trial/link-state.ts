/** Reads a link's addresses and routes, so that they can be moved to another link. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'

export interface LinkAddress {
  /** Such as "192.0.2.7/24". */
  readonly address: string
  readonly isIpv6: boolean
  readonly broadcast?: string
  /** Of IPv6 addresses that a router has announced: how long they are valid, and preferred. */
  readonly lifetimeSeconds?: readonly [valid: number, preferred: number]
}

/** A route over a link: what `ip route` takes, without the link. */
export interface LinkRoute {
  readonly isIpv6: boolean
  readonly words: readonly string[]
}

/** The node's network configuration on a link. */
export interface LinkState {
  readonly mac: string
  readonly addresses: readonly LinkAddress[]
  readonly routes: readonly LinkRoute[]
}

/** `ip` takes this for "for ever". */
const FOREVER = 2 ** 32 - 1

interface ShownAddress {
  readonly family: string
  readonly local: string
  readonly prefixlen: number
  readonly scope: string
  readonly broadcast?: string
  readonly dynamic?: boolean
  readonly temporary?: boolean
  readonly valid_life_time: number
  readonly preferred_life_time: number
}
interface ShownRoute {
  readonly dst: string
  readonly dev?: string
  /** Of a route over several links. */
  readonly nexthops?: readonly { readonly dev?: string }[]
  readonly protocol?: string
  readonly flags?: readonly string[]
  readonly metrics?: readonly Readonly<Record<string, number>>[]
  readonly [key: string]: unknown
}

/**
 * Reads what a link carries; without what the kernel adds by itself. Raises FAILED_PRECONDITION for
 * a route that cannot be moved.
 */
export async function readLinkState(runner: CommandRunner, link: string): Promise<LinkState> {
  const ip = async <T>(...args: readonly string[]) => {
    const { stdout } = await runner.run({ file: 'ip', args: ['-json', ...args], timeoutMs: 10_000 })
    // Without any route it prints nothing at all.
    return JSON.parse(stdout || '[]') as T
  }

  const [shown] = await ip<{ address: string; addr_info: ShownAddress[] }[]>(
    'address',
    'show',
    'dev',
    link,
  )

  // Asked for one link, it would leave out routes over several.
  const routes = async (family: string) => {
    const all = await ip<ShownRoute[]>(family, 'route', 'show', 'table', 'all')
    return all.filter(({ dev, nexthops = [] }) =>
      [{ dev }, ...nexthops].some((one) => one.dev === link),
    )
  }

  return {
    mac: shown?.address ?? '',
    addresses: readAddresses(shown?.addr_info ?? []),
    routes: [...readRoutes(await routes('-4'), false), ...readRoutes(await routes('-6'), true)],
  }
}

/** Pure. Temporary IPv6 addresses are regenerated on any link that has a stable one. */
function readAddresses(shown: readonly ShownAddress[]): readonly LinkAddress[] {
  return shown
    .filter(({ scope, temporary }) => scope === 'global' && !temporary)
    .map((one) => {
      const isIpv6 = one.family === 'inet6'
      const lifetime = [one.valid_life_time, one.preferred_life_time] as const
      return {
        address: `${one.local}/${one.prefixlen}`,
        isIpv6,
        ...(one.broadcast && { broadcast: one.broadcast }),
        // Router advertisements continue, but nothing would renew an IPv4 lease on another link.
        ...(isIpv6 && lifetime[0] < FOREVER && { lifetimeSeconds: lifetime }),
      }
    })
}

/** Keys of a route that `ip` takes as they are. */
const WORDS = { gateway: 'via', table: 'table', protocol: 'proto', scope: 'scope' }
const MORE_WORDS = { prefsrc: 'src', metric: 'metric', pref: 'pref', expires: 'expires' }
const KNOWN = { ...WORDS, ...MORE_WORDS }
const OTHERS = ['dst', 'dev', 'flags', 'metrics']

function readRoutes(shown: readonly ShownRoute[], isIpv6: boolean): readonly LinkRoute[] {
  const own = shown.filter(({ protocol }) => protocol !== 'kernel')
  const routes = own.map((route) => {
    const odd = Object.keys(route).find((key) => !(key in KNOWN) && !OTHERS.includes(key))
    if (odd !== undefined) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `the route to ${route.dst} cannot be moved: it has ${odd}`,
      )
    }

    const settings = Object.entries(KNOWN).flatMap(([key, word]) =>
      route[key] === undefined ? [] : [word, String(route[key])],
    )

    const metrics = (route.metrics ?? []).flatMap((one) => Object.entries(one).flat().map(String))
    const onlink = route.flags?.includes('onlink') ? ['onlink'] : []
    return { isIpv6, words: [route.dst, ...settings, ...metrics, ...onlink] }
  })

  // Gateways are reached by the others.
  return routes.toSorted(
    (a, b) => Number(a.words.includes('via')) - Number(b.words.includes('via')),
  )
}

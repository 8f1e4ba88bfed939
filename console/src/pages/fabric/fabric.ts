/**
 * Builds the cabling model from each node's bonds and LLDP neighbours, grouping switches that share
 * bonds. Pure.
 */
import { byName, commonSwitch, type NetworkLink, switchNameOf } from '@keelson/shared/model'

/** A node's reported links. */
export interface WiredNode {
  readonly name: string
  /** The data of an offline node dates from when it went offline. */
  readonly isOnline: boolean
  readonly links: readonly NetworkLink[]
  /** Why things about links are not known, by where they would stand. */
  readonly gaps: ReadonlyMap<string, string>
}

/** One cable, or a port that should have one. */
export interface FabricLink {
  readonly link: string
  /** Name of the switch, or its id; absent where nothing is known of the other end. */
  readonly at?: string | undefined
  readonly port?: string | undefined
  readonly speedMbps?: number | undefined
  /** What is wrong with it, in a word or two, and what more there is to say. */
  readonly problem?: string | undefined
  readonly because?: string | undefined
}

/** A bond, or a link that is in none. */
export interface Attachment {
  readonly host: string
  readonly isOnline: boolean
  /** Name of the bond or of the link. */
  readonly name: string
  readonly legs: readonly FabricLink[]
  /** What is wrong with all of it. */
  readonly problem?: string | undefined
}

/** Switches that share bonds, with what is plugged into them. */
export interface SwitchGroup {
  readonly switches: readonly string[]
  readonly attachments: readonly Attachment[]
}

/** All that is known. */
export interface Fabric {
  readonly groups: readonly SwitchGroup[]
  /** Of which no switch is known. */
  readonly unknown: readonly Attachment[]
  /** Attachments with a problem, excluding offline nodes. */
  readonly withProblems: readonly Attachment[]
}

/** "25 Gbit/s", "100 Mbit/s". */
export const formatLinkSpeed = (mbps: number) =>
  mbps < 1_000 ? `${mbps} Mbit/s` : `${mbps / 1_000} Gbit/s`

/** Combines the nodes' reports. */
export function buildFabric(nodes: readonly WiredNode[]): Fabric {
  const all = nodes
    .toSorted((a, b) => byName(a.name, b.name))
    .flatMap((node) => attachmentsOf(node))

  const home = homesOf(all)
  const groups = Map.groupBy(all, (one) => home.get(mostUsed(one) ?? ''))
  const unknown = groups.get(undefined) ?? []
  groups.delete(undefined)
  return {
    groups: [...groups]
      .map(([switches, attachments]) => ({ switches: switches!, attachments }))
      .sort((a, b) => byName(a.switches[0]!, b.switches[0]!)),
    unknown,
    withProblems: all.filter(
      ({ isOnline, legs, problem }) =>
        isOnline && (problem !== undefined || legs.some((leg) => leg.problem !== undefined)),
    ),
  }
}

/** Bonds of the kernel and of Open vSwitch, and single links with a cable. */
function attachmentsOf({ gaps, isOnline, links, name: host }: WiredNode): readonly Attachment[] {
  const ports = links.filter(({ kind }) => kind === 'PHYSICAL')
  const bonds = new Set(links.filter(({ kind }) => kind === 'BOND').map(({ name }) => name))
  const byBond = Map.groupBy(ports, ({ master = '', name, ovs }) => {
    if (bonds.has(master)) return master

    const isShared = ports.some((other) => other.name !== name && other.ovs?.port === ovs?.port)
    return ovs?.port !== undefined && isShared ? ovs.port : name
  })

  return [...byBond].flatMap(([name, own]) => {
    const isBond = own.length > 1 || bonds.has(name)
    // A port without a cable that belongs to nothing is free.
    if (!isBond && !own[0]!.carrier && !own[0]!.neighbour) return []

    const legs = own.map((link) => legOf(link, own, gaps))
    const only = commonSwitch(own.map(({ neighbour }) => neighbour))
    const problem = only && `${own.length === 2 ? 'both' : 'all'} links connect to ${only}`
    return { host, isOnline, name, legs, problem }
  })
}

function legOf(
  link: NetworkLink,
  bond: readonly NetworkLink[],
  gaps: WiredNode['gaps'],
): FabricLink {
  const { name, neighbour, speedMbps } = link
  return {
    link: name,
    at: switchNameOf(neighbour),
    port: neighbour?.portId,
    speedMbps,
    ...linkProblem(link, bond, gaps),
  }
}

function linkProblem(
  { adminUp, carrier, name, speedMbps }: NetworkLink,
  bond: readonly NetworkLink[],
  gaps: WiredNode['gaps'],
): Pick<FabricLink, 'problem' | 'because'> {
  if (adminUp === false) return { problem: 'administratively down' }
  if (carrier === false) return { problem: 'no carrier' }
  if (carrier === undefined) return { problem: gaps.get(`links[${name}].carrier`) }

  const most = Math.max(...bond.map((other) => other.speedMbps ?? 0))
  if (speedMbps === undefined || speedMbps >= most) return {}
  return {
    problem: formatLinkSpeed(speedMbps),
    because: `another bond member runs at ${formatLinkSpeed(most)}`,
  }
}

const switchesOf = ({ legs }: Attachment) =>
  [...new Set(legs.flatMap(({ at }) => at ?? []))].sort(byName)

/** The switch that has most of its links. */
function mostUsed({ legs }: Attachment): string | undefined {
  const bySwitch = Map.groupBy(
    legs.flatMap(({ at }) => at ?? []),
    (at) => at,
  )

  return [...bySwitch].sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
}

/**
 * The group of each switch: those that most bonds have in common. One cable in a wrong switch does
 * not make two pairs one.
 */
function homesOf(all: readonly Attachment[]): ReadonlyMap<string, readonly string[]> {
  const home = new Map<string, readonly string[]>()
  const bySwitches = Map.groupBy(all, (one) => switchesOf(one).join('\n'))
  for (const [, [one]] of [...bySwitches].sort(([, a], [, b]) => b.length - a.length)) {
    const switches = switchesOf(one!)
    if (switches.length > 1 && !switches.some((at) => home.has(at))) {
      for (const at of switches) home.set(at, switches)
    }
  }

  for (const at of new Set(all.flatMap(switchesOf))) {
    if (!home.has(at)) home.set(at, [at])
  }

  return home
}

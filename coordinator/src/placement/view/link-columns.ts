/**
 * Models network link bandwidth as countable resources (columns) for the scheduler. A VM takes the
 * same amount of a column on every node, but nodes differ in which networks share a link. So each
 * set of egress paths that shares a link on some node gets a column, which is unlimited on other
 * nodes.
 */
import type {
  BridgeSpec,
  HardwareSection,
  NetworkReservation,
  NicFacts,
} from '@keelson/shared/model'
import { type StateView, tunnelAddressOf } from '../../state/index.ts'
import type { Amount, Fleet, NodeInput } from '../fleet/index.ts'
import { LINK_COLUMN, UNLIMITED } from '../fleet/index.ts'
import {
  bridgeTo,
  type EgressPath,
  type Labels,
  type mappedEgressPaths,
  networkEgressPath,
  TUNNEL_PATH,
} from './networks.ts'
import { memoizeBySection, NETWORK_LABEL_PREFIX } from './node-facts.ts'
import { findUplinks, type NodeWiring, onlyUplink, type Uplink } from './uplinks.ts'

/** Node label that says which device tunnels use, for nodes with several links. */
export const TUNNEL_LABEL = 'link.keelson.io/tunnels'

/** The links of each egress path of a node. Paths without a known link are omitted. */
export type NodeEgressPaths = ReadonlyMap<EgressPath, readonly Uplink[]>

/** How the links of all nodes are counted. */
export interface LinkColumns {
  /** By node row. */
  readonly nodes: readonly NodeEgressPaths[]
  /** Names of the columns that a way takes from. */
  readonly ofWay: ReadonlyMap<EgressPath, readonly string[]>
  /** Ways that mappings describe. */
  readonly mapped: ReturnType<typeof mappedEgressPaths>
  /** Ways of the networks that the cluster has records of. */
  readonly ofNetwork: Map<string, EgressPath>
}

/** Reads by which links what runs on a node reaches others. */
export function readNodeEgressPaths(
  state: StateView,
  node: string,
  mapped: LinkColumns['mapped'],
): NodeEgressPaths {
  const section: HardwareSection | undefined = state.inventory.get(`${node}/nics`)
  const facts = section?.facts as NicFacts | undefined
  if (!facts) return NO_WAYS

  const host = state.nodes.get(node)
  const labels = host?.meta.labels ?? NO_LABELS
  const address = tunnelAddressOf(host)
  const bridges = state.table('ovsBridge')
  const own = bridges.idsWithPrefix(`${node}/`).map((id) => bridges.get(id)!)
  if (own.length === 0 && mapped.size === 0) return plainWays(facts)(labels)(address)

  const ownBridges = new Map(own.map(({ meta, spec }) => [meta.name, spec]))
  return waysOf(facts, { labels, address }, ownBridges, mapped)
}

const NO_WAYS: NodeEgressPaths = new Map()
const NO_LABELS: Labels = {}
const NOTHING: ReadonlyMap<string, never> = new Map<string, never>()

/** For nodes without Keelson bridges; cached until the report or labels change. */
const plainWays = memoizeBySection((facts: NicFacts) =>
  memoizeBySection((labels: Labels) => {
    const known = new Map<string, NodeEgressPaths>()

    return (address: string) => {
      const ways = known.get(address) ?? waysOf(facts, { labels, address }, NOTHING, NOTHING)
      known.set(address, ways)
      return ways
    }
  }),
)

function waysOf(
  { links }: NicFacts,
  { address, labels }: { readonly labels: Labels; readonly address: string },
  bridges: ReadonlyMap<string, BridgeSpec>,
  mapped: LinkColumns['mapped'],
): NodeEgressPaths {
  const wiring: NodeWiring = { links: new Map(links.map((link) => [link.name, link])), bridges }
  const devices = new Map<EgressPath, string | undefined>()
  for (const { bridge, name, ovs } of links) {
    if (bridge) devices.set(name, name)
    if (ovs?.bridge) devices.set(ovs.bridge, ovs.bridge)
  }

  for (const name of bridges.keys()) devices.set(name, name)

  for (const [label, bridge] of Object.entries(labels)) {
    const name = label.slice(NETWORK_LABEL_PREFIX.length)
    if (label.startsWith(NETWORK_LABEL_PREFIX)) devices.set(name, bridge || name)
  }

  for (const [way, spec] of mapped) devices.set(way, bridgeTo(spec, labels))
  const tunnels = links.find(({ ipAddresses }) => ipAddresses?.includes(address))
  devices.set(TUNNEL_PATH, labels[TUNNEL_LABEL] || (tunnels?.name ?? onlyUplink(wiring)))

  const ways = new Map<EgressPath, readonly Uplink[]>()
  for (const [way, device] of devices) {
    const uplinks = device === undefined ? [] : findUplinks(wiring, device)
    if (uplinks.length > 0) ways.set(way, uplinks)
  }

  return ways
}

/** The link columns of all nodes. */
interface CountedLinks {
  readonly links: LinkColumns
  /** A node's capacity, with a column for each link. */
  withLinks(row: number, own: NodeInput['capacity']): Pick<NodeInput, 'capacity' | 'links'>
}

/** Finds the columns for the egress paths of all nodes, by row. */
export function buildLinkColumns(
  state: StateView,
  ways: readonly NodeEgressPaths[],
  mapped: LinkColumns['mapped'],
): CountedLinks {
  const names = state.table('network').sortedIds()
  const ofNetwork = new Map(names.map((name) => [name, networkEgressPath(state, name)]))
  const counted = countedWays(ways)
  const columns = new Map<string, readonly EgressPath[]>()
  for (const one of counted) {
    for (const [column, { together }] of columnsOf(one)) columns.set(column, together)
  }

  const ofWay = new Map<EgressPath, string[]>()
  for (const [column, together] of columns) {
    for (const way of together) ofWay.set(way, [...(ofWay.get(way) ?? []), column])
  }

  return {
    links: { nodes: ways, ofWay, mapped, ofNetwork },
    withLinks(row, own) {
      const capacity: Record<string, number> = { ...own }
      const links: Record<string, string> = {}
      for (const column of columns.keys()) {
        const uplink = columnsOf(counted[row]!).get(column)?.uplink
        capacity[column] = uplink ? (uplink.bitsPerSecond ?? 0) : UNLIMITED
        if (uplink) links[column] = uplink.name
      }

      return { capacity, links }
    },
  }
}

/** Ways that are counted, at most. */
const MOST_WAYS = 64

/**
 * The nodes' egress paths, or only the most common: if each node names its bridges after itself,
 * there would be a column per node. An uncounted path accepts no VM that reserves bandwidth.
 */
function countedWays(nodes: readonly NodeEgressPaths[]): readonly NodeEgressPaths[] {
  const counts = new Map<EgressPath, number>()
  for (const ways of nodes) {
    for (const way of ways.keys()) counts.set(way, (counts.get(way) ?? 0) + 1)
  }

  if (counts.size <= MOST_WAYS) return nodes

  const common = [...counts].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1)).slice(0, MOST_WAYS)
  const kept = new Set(common.map(([way]) => way))
  return nodes.map((ways) => new Map([...ways].filter(([way]) => kept.has(way))))
}

/** A link, and the node's egress paths that use it. */
interface SharedLink {
  readonly uplink: Uplink
  readonly together: EgressPath[]
}

/** The link behind each of a node's columns; the slowest, if several carry the same paths. */
const columnsOf = memoizeBySection((ways: NodeEgressPaths): ReadonlyMap<string, SharedLink> => {
  const links = new Map<string, SharedLink>()
  for (const [way, uplinks] of ways) {
    for (const uplink of uplinks) {
      const known = links.get(uplink.name)
      if (!known) links.set(uplink.name, { uplink, together: [way] })
      else if (!known.together.includes(way)) known.together.push(way)
    }
  }

  const rate = ({ uplink }: SharedLink) => uplink.bitsPerSecond ?? 0
  const columns = new Map<string, SharedLink>()
  for (const link of links.values()) {
    const column = `${LINK_COLUMN}${link.together.sort().join('+')}`
    const other = columns.get(column)
    if (!other || rate(link) < rate(other)) columns.set(column, link)
  }

  return columns
})

/** What reservations take of the columns of links; a network without a known link has none. */
export function linkAmounts(
  state: StateView,
  fleet: Pick<Fleet, 'columnRow'>,
  { ofWay }: LinkColumns,
  reservations: readonly NetworkReservation[],
): Amount[] {
  const sums = new Map<string, number>()
  for (const { bitsPerSecond, network } of reservations) {
    for (const column of ofWay.get(networkEgressPath(state, network)) ?? []) {
      sums.set(column, (sums.get(column) ?? 0) + bitsPerSecond)
    }
  }

  return [...sums].map(([name, amount]) => ({ column: fleet.columnRow(name), amount }))
}

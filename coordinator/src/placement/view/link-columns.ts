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

/** Maps networks to egress paths, and egress paths to uplinks and bandwidth columns. */
export interface LinkColumns {
  /** By node row. */
  readonly nodes: readonly NodeEgressPaths[]
  /** The names of the columns that a reservation on each egress path is charged to. */
  readonly columnsByPath: ReadonlyMap<EgressPath, readonly string[]>
  /** The egress paths that bridge mappings define. */
  readonly mapped: ReturnType<typeof mappedEgressPaths>
  /** The egress path of each network that has a record. */
  readonly pathByNetwork: Map<string, EgressPath>
}

/** Reads the uplinks of each of a node's egress paths from its NIC inventory and bridges. */
export function readNodeEgressPaths(
  state: StateView,
  node: string,
  mapped: LinkColumns['mapped'],
): NodeEgressPaths {
  const section: HardwareSection | undefined = state.inventory.get(`${node}/nics`)
  const facts = section?.facts as NicFacts | undefined
  if (!facts) return NO_PATHS

  const nodeRecord = state.nodes.get(node)
  const labels = nodeRecord?.meta.labels ?? NO_LABELS
  const address = tunnelAddressOf(nodeRecord)
  const bridges = state.table('ovsBridge')
  const bridgeRecords = bridges.idsWithPrefix(`${node}/`).map((id) => bridges.get(id)!)
  if (bridgeRecords.length === 0 && mapped.size === 0) {
    return cachedEgressPaths(facts)(labels)(address)
  }

  const managedBridges = new Map(bridgeRecords.map(({ meta, spec }) => [meta.name, spec]))
  return findEgressPaths(facts, { labels, address }, managedBridges, mapped)
}

const NO_PATHS: NodeEgressPaths = new Map()
const NO_LABELS: Labels = {}
const EMPTY_MAP: ReadonlyMap<string, never> = new Map<string, never>()

/** For nodes without Keelson bridges; cached until the report or labels change. */
const cachedEgressPaths = memoizeBySection((facts: NicFacts) =>
  memoizeBySection((labels: Labels) => {
    const byAddress = new Map<string, NodeEgressPaths>()

    return (address: string) => {
      const paths =
        byAddress.get(address) ?? findEgressPaths(facts, { labels, address }, EMPTY_MAP, EMPTY_MAP)

      byAddress.set(address, paths)
      return paths
    }
  }),
)

function findEgressPaths(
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

  for (const [path, spec] of mapped) devices.set(path, bridgeTo(spec, labels))

  const tunnelLink = links.find(({ ipAddresses }) => ipAddresses?.includes(address))
  devices.set(TUNNEL_PATH, labels[TUNNEL_LABEL] || (tunnelLink?.name ?? onlyUplink(wiring)))

  const paths = new Map<EgressPath, readonly Uplink[]>()
  for (const [path, device] of devices) {
    const uplinks = device === undefined ? [] : findUplinks(wiring, device)
    if (uplinks.length > 0) paths.set(path, uplinks)
  }

  return paths
}

/** The link columns of all nodes. */
interface CountedLinks {
  readonly links: LinkColumns
  /** A node's capacity, with a column for each link. */
  withLinks(row: number, nodeCapacity: NodeInput['capacity']): Pick<NodeInput, 'capacity' | 'links'>
}

/** Finds the columns for the egress paths of all nodes, by row. */
export function buildLinkColumns(
  state: StateView,
  pathsByNode: readonly NodeEgressPaths[],
  mapped: LinkColumns['mapped'],
): CountedLinks {
  const names = state.table('network').sortedIds()
  const pathByNetwork = new Map(names.map((name) => [name, networkEgressPath(state, name)]))
  const trackedPaths = limitToCommonPaths(pathsByNode)
  const columns = new Map<string, readonly EgressPath[]>()
  for (const nodePaths of trackedPaths) {
    for (const [column, { paths }] of linksByColumn(nodePaths)) columns.set(column, paths)
  }

  const columnsByPath = new Map<EgressPath, string[]>()
  for (const [column, paths] of columns) {
    for (const path of paths) columnsByPath.set(path, [...(columnsByPath.get(path) ?? []), column])
  }

  return {
    links: { nodes: pathsByNode, columnsByPath, mapped, pathByNetwork },
    withLinks(row, nodeCapacity) {
      const capacity: Record<string, number> = { ...nodeCapacity }
      const links: Record<string, string> = {}
      for (const column of columns.keys()) {
        const uplink = linksByColumn(trackedPaths[row]!).get(column)?.uplink
        capacity[column] = uplink ? (uplink.bitsPerSecond ?? 0) : UNLIMITED
        if (uplink) links[column] = uplink.name
      }

      return { capacity, links }
    },
  }
}

/** The maximum number of egress paths whose bandwidth is tracked. */
const MAX_TRACKED_PATHS = 64

/**
 * The nodes' egress paths, or only the most common: if each node names its bridges after itself,
 * there would be a column per node. An uncounted path accepts no VM that reserves bandwidth.
 */
function limitToCommonPaths(nodes: readonly NodeEgressPaths[]): readonly NodeEgressPaths[] {
  const counts = new Map<EgressPath, number>()
  for (const paths of nodes) {
    for (const path of paths.keys()) counts.set(path, (counts.get(path) ?? 0) + 1)
  }

  if (counts.size <= MAX_TRACKED_PATHS) return nodes

  const mostCommon = [...counts]
    .sort(([pathA, countA], [pathB, countB]) => countB - countA || (pathA < pathB ? -1 : 1))
    .slice(0, MAX_TRACKED_PATHS)

  const trackedPaths = new Set(mostCommon.map(([path]) => path))
  return nodes.map((paths) => new Map([...paths].filter(([path]) => trackedPaths.has(path))))
}

/** A link, and the node's egress paths that use it. */
interface SharedLink {
  readonly uplink: Uplink
  readonly paths: EgressPath[]
}

/** The link behind each of a node's columns; the slowest, if several carry the same paths. */
const linksByColumn = memoizeBySection(
  (paths: NodeEgressPaths): ReadonlyMap<string, SharedLink> => {
    const links = new Map<string, SharedLink>()
    for (const [path, uplinks] of paths) {
      for (const uplink of uplinks) {
        const sharedLink = links.get(uplink.name)
        if (!sharedLink) links.set(uplink.name, { uplink, paths: [path] })
        else if (!sharedLink.paths.includes(path)) sharedLink.paths.push(path)
      }
    }

    const speedOf = ({ uplink }: SharedLink) => uplink.bitsPerSecond ?? 0
    const columns = new Map<string, SharedLink>()
    for (const link of links.values()) {
      const column = `${LINK_COLUMN}${link.paths.sort().join('+')}`
      const slowest = columns.get(column)
      if (!slowest || speedOf(link) < speedOf(slowest)) columns.set(column, link)
    }

    return columns
  },
)

/** Sums bandwidth reservations by link column. A network without a known link adds nothing. */
export function linkAmounts(
  state: StateView,
  fleet: Pick<Fleet, 'columnRow'>,
  { columnsByPath }: LinkColumns,
  reservations: readonly NetworkReservation[],
): Amount[] {
  const sums = new Map<string, number>()
  for (const { bitsPerSecond, network } of reservations) {
    for (const column of columnsByPath.get(networkEgressPath(state, network)) ?? []) {
      sums.set(column, (sums.get(column) ?? 0) + bitsPerSecond)
    }
  }

  return [...sums].map(([name, amount]) => ({ column: fleet.columnRow(name), amount }))
}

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

/**
 * Finds the physical uplinks behind each egress path of a node: each bridge, or the tunnel device,
 * through which VM traffic leaves. `mapped` are the paths that networks' bridge mappings define.
 */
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

  // Without managed bridges or mappings, the result depends only on the NICs, labels and address.
  // Each call in the chain looks up one of the three in a nested cache.
  if (bridgeRecords.length === 0 && mapped.size === 0) {
    return cachedEgressPaths(facts)(labels)(address)
  }

  const managedBridges = new Map(bridgeRecords.map(({ meta, spec }) => [meta.name, spec]))
  return findEgressPaths(facts, { labels, address }, managedBridges, mapped)
}

const NO_PATHS: NodeEgressPaths = new Map()
const NO_LABELS: Labels = {}
const EMPTY_MAP: ReadonlyMap<string, never> = new Map<string, never>()

/**
 * Memoizes `findEgressPaths` for nodes without managed bridges or bridge mappings. Each of the
 * three nested calls is one cache level: the NIC inventory, the labels, and the tunnel address.
 */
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

/**
 * Maps each egress path of a node (a bridge or the tunnel device, through which VM traffic leaves)
 * to the physical NICs and bonds behind it. Paths without a known uplink are omitted.
 */
function findEgressPaths(
  { links }: NicFacts,
  { address, labels }: { readonly labels: Labels; readonly address: string },
  bridges: ReadonlyMap<string, BridgeSpec>,
  mapped: LinkColumns['mapped'],
): NodeEgressPaths {
  const linksByName = new Map(links.map((link) => [link.name, link]))
  const wiring: NodeWiring = { links: linksByName, bridges }

  // First find the device of each path. Every reported or managed bridge is a path of its own.
  const deviceByPath = new Map<EgressPath, string | undefined>()
  for (const { bridge, name, ovs } of links) {
    if (bridge) deviceByPath.set(name, name)
    if (ovs?.bridge) deviceByPath.set(ovs.bridge, ovs.bridge)
  }

  for (const name of bridges.keys()) deviceByPath.set(name, name)

  // Node labels and bridge mappings can name a network's bridge. A label takes precedence over a
  // bridge that is named like the network, and an empty label stands for that bridge.
  for (const [label, bridge] of Object.entries(labels)) {
    if (!label.startsWith(NETWORK_LABEL_PREFIX)) continue

    const network = label.slice(NETWORK_LABEL_PREFIX.length)
    deviceByPath.set(network, bridge || network)
  }

  for (const [path, spec] of mapped) deviceByPath.set(path, bridgeTo(spec, labels))

  // Tunnels use the labelled device, else the link with the tunnel address, else the only uplink.
  const tunnelLink = links.find(({ ipAddresses }) => ipAddresses?.includes(address))
  deviceByPath.set(TUNNEL_PATH, labels[TUNNEL_LABEL] || (tunnelLink?.name ?? onlyUplink(wiring)))

  // Then follow each device down to its physical uplinks.
  const paths = new Map<EgressPath, readonly Uplink[]>()
  for (const [path, device] of deviceByPath) {
    const uplinks = device === undefined ? [] : findUplinks(wiring, device)
    if (uplinks.length > 0) paths.set(path, uplinks)
  }

  return paths
}

/** The link columns of all nodes. */
interface CountedLinks {
  readonly links: LinkColumns
  /** A node's capacity, with a column for each link. */
  withLinks(nodeRow: number, capacity: NodeInput['capacity']): Pick<NodeInput, 'capacity' | 'links'>
}

/**
 * Defines the bandwidth resources (columns) that the scheduler counts. VM traffic leaves a node
 * through an egress path: a bridge or the tunnel device. Paths that share a physical link share a
 * column. For example, if br0 and the tunnels both use eth0, reservations on either are charged to
 * one column, whose capacity is the speed of eth0.
 *
 * Returns the lookup tables, and `withLinks`, which adds these columns to a node's capacity.
 */
export function buildLinkColumns(
  state: StateView,
  pathsByNode: readonly NodeEgressPaths[],
  pathsFromBridgeMappings: LinkColumns['mapped'],
): CountedLinks {
  const networkNames = state.table('network').sortedIds()
  const pathByNetwork = new Map(networkNames.map((name) => [name, networkEgressPath(state, name)]))

  // Each distinct path can add a column, so track only those that occur on the most nodes.
  const trackedPathsByNode = limitToCommonPaths(pathsByNode)

  // Collect the columns of all nodes. A column is named after its paths, so nodes that have the
  // same column set it to equal lists.
  const pathsByColumn = new Map<string, readonly EgressPath[]>()
  for (const nodePaths of trackedPathsByNode) {
    for (const [column, { paths }] of linksByColumn(nodePaths)) pathsByColumn.set(column, paths)
  }

  // Invert the map, to find all columns that a reservation on a path is charged to.
  const columnsByPath = new Map<EgressPath, string[]>()
  for (const [column, paths] of pathsByColumn) {
    for (const path of paths) columnsByPath.set(path, [...(columnsByPath.get(path) ?? []), column])
  }

  return {
    links: { nodes: pathsByNode, columnsByPath, mapped: pathsFromBridgeMappings, pathByNetwork },
    withLinks(nodeRow, nodeCapacity) {
      const capacity: Record<string, number> = { ...nodeCapacity }
      const uplinkNames: Record<string, string> = {}
      for (const column of pathsByColumn.keys()) {
        const uplink = linksByColumn(trackedPathsByNode[nodeRow]!).get(column)?.uplink
        if (uplink) {
          capacity[column] = reservableBitsPerSecond(uplink)
          uplinkNames[column] = uplink.name
        } else {
          // The column describes only other nodes' wiring, so it must not limit this node.
          capacity[column] = UNLIMITED
        }
      }

      return { capacity, links: uplinkNames }
    },
  }
}

/** A link of unknown speed cannot guarantee any bandwidth, so none can be reserved on it. */
function reservableBitsPerSecond(uplink: Uplink): number {
  return uplink.bitsPerSecond ?? 0
}

/** The maximum number of egress paths whose bandwidth is tracked. */
const MAX_TRACKED_PATHS = 64

/**
 * Reduces each node's egress paths (bridges or tunnels) to the `MAX_TRACKED_PATHS` most common in
 * the cluster. Without a limit, nodes with unique bridge names would each add a resource for the
 * scheduler to count. VMs cannot reserve bandwidth on a path that was dropped.
 */
function limitToCommonPaths(pathsByNode: readonly NodeEgressPaths[]): readonly NodeEgressPaths[] {
  const counts = new Map<EgressPath, number>()
  for (const paths of pathsByNode) {
    for (const path of paths.keys()) counts.set(path, (counts.get(path) ?? 0) + 1)
  }

  if (counts.size <= MAX_TRACKED_PATHS) return pathsByNode

  const mostCommon = [...counts]
    .sort(([pathA, countA], [pathB, countB]) => countB - countA || (pathA < pathB ? -1 : 1))
    .slice(0, MAX_TRACKED_PATHS)

  const trackedPaths = new Set(mostCommon.map(([path]) => path))
  return pathsByNode.map((paths) => new Map([...paths].filter(([path]) => trackedPaths.has(path))))
}

/** A link, and the node's egress paths that use it. */
interface SharedLink {
  readonly uplink: Uplink
  readonly paths: EgressPath[]
}

/**
 * Maps each of a node's bandwidth resources (columns) to its physical link. A column is named after
 * the egress paths that share the link. If several links carry the same paths, the slowest is used.
 */
const linksByColumn = memoizeBySection(
  (nodePaths: NodeEgressPaths): ReadonlyMap<string, SharedLink> => {
    const linksByName = new Map<string, SharedLink>()
    for (const [path, uplinks] of nodePaths) {
      for (const uplink of uplinks) {
        const link = linksByName.get(uplink.name)
        if (!link) linksByName.set(uplink.name, { uplink, paths: [path] })
        else if (!link.paths.includes(path)) link.paths.push(path)
      }
    }

    const speedOf = ({ uplink }: SharedLink) => reservableBitsPerSecond(uplink)
    const slowestByColumn = new Map<string, SharedLink>()
    for (const link of linksByName.values()) {
      const column = `${LINK_COLUMN}${link.paths.sort().join('+')}`
      const slowest = slowestByColumn.get(column)
      if (!slowest || speedOf(link) < speedOf(slowest)) slowestByColumn.set(column, link)
    }

    return slowestByColumn
  },
)

/**
 * Converts a VM's bandwidth reservations per network to totals per link resource (column) of the
 * scheduler. A network without a known link adds nothing.
 */
export function linkAmounts(
  state: StateView,
  fleet: Pick<Fleet, 'columnRow'>,
  { columnsByPath }: LinkColumns,
  reservations: readonly NetworkReservation[],
): Amount[] {
  const totals = new Map<string, number>()
  for (const { bitsPerSecond, network } of reservations) {
    for (const columnName of columnsByPath.get(networkEgressPath(state, network)) ?? []) {
      totals.set(columnName, (totals.get(columnName) ?? 0) + bitsPerSecond)
    }
  }

  return [...totals].map(([columnName, amount]) => ({
    column: fleet.columnRow(columnName),
    amount,
  }))
}

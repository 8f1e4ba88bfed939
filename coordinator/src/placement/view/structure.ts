/**
 * Builds the fixed part of the scheduler's capacity model: a row per node and pool, a column per
 * resource, labels and sizes.
 */

import { sameData } from '@keelson/shared/model'
import type { Change, PoolCandidate, StateView } from '../../state/index.ts'
import { createFleet, type Fleet, type NodeInput, type PoolInput } from '../fleet/index.ts'
import { enforcedForVms } from '../policy/index.ts'
import { buildLinkColumns, type LinkColumns, readNodeEgressPaths } from './link-columns.ts'
import { isMappedPath, mappedEgressPaths, networkEgressPath } from './networks.ts'
import { type NodeFacts, readNodeFacts, vmCapacity } from './node-facts.ts'

/** The rows and columns of a view. Changing them requires a new view. */
export interface ViewStructure {
  readonly state: StateView
  /** Initially has no volumes or VMs. */
  readonly fleet: Fleet
  readonly nodeNames: readonly string[]
  readonly pools: readonly PoolCandidate[]
  /** Rows of pools by id. */
  readonly poolRows: ReadonlyMap<string, number>
  /** By node row. */
  readonly facts: NodeFacts[]
  /** Each node's capacity for VMs, excluding links, by row; undefined if not reported. */
  readonly capacities: (Readonly<Record<string, number>> | undefined)[]
  readonly links: LinkColumns
}

/** The failure domain level at which failover capacity is counted, if a guarantee requires it. */
interface FailoverDomain {
  readonly label: string
  readonly enforced: boolean
}

/** An earlier structure, valid for all unchanged nodes if its columns still apply. */
interface ReusableStructure {
  readonly before: ViewStructure
  readonly changed: ReadonlySet<string>
}

/**
 * Builds the scheduler's model without workloads: a row for each node and pool, and a column for
 * each resource. Rows are sorted by name, so they do not depend on creation order. If `reusable` is
 * given, the data of unchanged nodes is taken from that earlier structure.
 */
export function readStructure(state: StateView, reusable?: ReusableStructure): ViewStructure {
  const poolIds = state.pools.sortedIds()
  const pools = poolIds.map((id) => state.nodeIndex.candidate(id)!)
  const poolRows = rowsByName(poolIds)
  const nodeNames = nodeNamesOf(state, pools)
  const nodeRows = rowsByName(nodeNames)

  // Each node's row in the earlier structure; -1 if the node is new or changed, and must be read.
  const earlier = reusable?.before
  const earlierRows = nodeNames.map((name) =>
    earlier && !reusable.changed.has(name) ? earlier.fleet.nodeRow(name) : -1,
  )

  /** A node's entry in a list of the earlier structure; undefined for a new or changed node. */
  const earlierValue = <T>(earlierList: readonly T[] | undefined, row: number) => {
    const earlierRow = earlierRows[row]!
    return earlierRow < 0 ? undefined : earlierList?.[earlierRow]
  }

  const facts = nodeNames.map(
    (name, row) => earlierValue(earlier?.facts, row) ?? readNodeFacts(state, name),
  )

  const capacities = nodeNames.map(
    (name, row) =>
      earlierValue(earlier?.capacities, row) ?? vmCapacity(state.nodes.get(name), facts[row]!),
  )

  // Add network bandwidth to each node's capacity. An egress path is a bridge or tunnel device
  // through which VM traffic leaves the node.
  const mapped = mappedEgressPaths(state)
  const egressPaths = nodeNames.map(
    (name, row) =>
      earlierValue(earlier?.links.nodes, row) ?? readNodeEgressPaths(state, name, mapped),
  )

  const { links, withLinks } = buildLinkColumns(state, egressPaths, mapped)
  const nodes = nodeNames.map(
    (name, row): NodeInput =>
      earlierValue(earlier?.fleet.nodes, row) ?? {
        name,
        labels: state.nodes.get(name)?.meta.labels ?? {},
        ...withLinks(row, capacities[row] ?? {}),
      },
  )

  // Failover capacity is reserved, for every resource, only if a policy enforces a guarantee.
  const extraColumns = extraResourceNames(nodes)
  const failoverDomain = failoverDomainOf(state, nodes)
  const fleet = createFleet({
    nodes,
    pools: pools.map((candidate) => ({
      name: candidate.pool.meta.name,
      node: nodeRows.get(candidate.pool.spec.node)!,
      capacityBytes: nominalBytes(candidate),
    })),
    columns: extraColumns,
    failoverColumns: failoverDomain.enforced ? ['memory', 'cpu', ...extraColumns] : [],
    lossLabel: failoverDomain.label,
  })

  return { state, fleet, pools, poolRows, nodeNames, facts, capacities, links }
}

/** The sorted names of all resources that any node has, other than memory and CPU. */
function extraResourceNames(nodes: readonly NodeInput[]): string[] {
  const names = new Set<string>()
  for (const { capacity } of nodes) {
    for (const name in capacity) names.add(name)
  }

  names.delete('memory')
  names.delete('cpu')
  return [...names].sort(compare)
}

/** The nodes that have a record, and those that have none but are referenced by a pool. */
function nodeNamesOf({ nodes }: StateView, pools: readonly PoolCandidate[]): readonly string[] {
  const withoutRecord = new Set<string>()
  for (const { pool } of pools) {
    if (!nodes.has(pool.spec.node)) withoutRecord.add(pool.spec.node)
  }

  return [...nodes.sortedIds(), ...withoutRecord].sort(compare)
}

function rowsByName(names: readonly string[]): ReadonlyMap<string, number> {
  const rows = new Map<string, number>()
  for (let row = 0; row < names.length; row++) rows.set(names[row]!, row)
  return rows
}

/**
 * The approximate size that a pool could provision if it were empty, including overcommit. Some
 * pool kinds report a slightly different total after every write. To keep the result stable, it is
 * rounded on a logarithmic scale with eight steps per doubling (about 9 % apart).
 */
function nominalBytes({ overcommitPercent, thin, totalBytes }: PoolCandidate): number {
  if (totalBytes <= 0) return 0

  const bytes = thin ? (totalBytes * overcommitPercent) / 100 : totalBytes
  return Math.round(2 ** (Math.round(Math.log2(bytes) * 8) / 8))
}

/** The coarsest failure domain whose loss VMs must survive under an enforced policy. */
function failoverDomainOf(state: StateView, nodes: readonly NodeInput[]): FailoverDomain {
  const labels = enforcedForVms(state)

  // The coarsest label has the fewest domains: for example, 2 zones are coarser than 8 racks. The
  // empty label makes each node its own domain, and must sort after every real label.
  const perNodeLabel = ''

  const domainCount = (label: string) => {
    if (label === perNodeLabel) return nodes.length + 1
    return new Set(nodes.map((node) => node.labels[label])).size
  }

  labels.sort((a, b) => domainCount(a) - domainCount(b) || compare(a, b))
  const [coarsestLabel = perNodeLabel] = labels
  return { label: coarsestLabel, enforced: labels.length > 0 }
}

function compare(a: string, b: string): number {
  if (a < b) return -1
  return a > b ? 1 : 0
}

/**
 * Whether a record change can be applied to the scheduler's model in place. That requires the set
 * of nodes and pools (rows), the set of resources (columns), node labels, uplinks and policies to
 * be unchanged.
 */
export function keepsStructure(structure: ViewStructure, { kind, id }: Change): boolean {
  const { fleet, pools, poolRows, state } = structure

  switch (kind) {
    case 'policy':
      return false
    case 'node': {
      const row = fleet.nodeRow(id)
      const node = state.nodes.get(id)
      const isAddedOrRemoved = row < 0 || !node
      if (isAddedOrRemoved) return false
      if (!sameData(fleet.nodes[row]!.labels, node.meta.labels)) return false
      return keepsColumns(structure, row)
    }
    case 'inventory': {
      const row = fleet.nodeRow(nodeOfSection(id))
      const isUnknownNode = row < 0
      if (isUnknownNode) return true

      if (id.endsWith('/nics') && !keepsLinks(structure, row)) return false
      return keepsColumns(structure, row)
    }
    case 'pool': {
      const row = poolRows.get(id)
      // The index holds the same object for as long as the pool exists.
      return row !== undefined && state.nodeIndex.candidate(id) === pools[row]
    }
    case 'network':
      return keepsEgressPath(structure, id)
    case 'ovsBridge': {
      const row = fleet.nodeRow(nodeOfSection(id))
      const isUnknownNode = row < 0
      return isUnknownNode || keepsLinks(structure, row)
    }
    default:
      return true
  }
}

function currentCapacity({ nodeNames, state }: ViewStructure, row: number) {
  const name = nodeNames[row]!
  return vmCapacity(state.nodes.get(name), readNodeFacts(state, name))
}

/**
 * Whether a node's current resources leave the set of resource types (columns) in the scheduler's
 * model unchanged. A resource that the node has lost counts as a change, because the node may have
 * been the last to provide it.
 */
function keepsColumns(structure: ViewStructure, row: number): boolean {
  const before = structure.capacities[row] ?? {}
  const current = currentCapacity(structure, row) ?? {}
  return (
    Object.keys(before).every((column) => column in current) &&
    Object.keys(current).every((column) => structure.fleet.columnRow(column) >= 0)
  )
}

/**
 * Applies new node and pool sizes after changes that keep the structure. Returns the same fleet if
 * no size changed. The cost is linear in rows, and independent of the number of VMs and volumes.
 */
export function resizeFleet(structure: ViewStructure, changes: readonly Change[]): Fleet {
  const { fleet } = structure
  const pools = resizePools(structure, changes)
  const nodes = resizeNodes(structure, changes)
  if (!nodes && !pools) return fleet

  return fleet.describedAs({ nodes: nodes ?? fleet.nodes, pools: pools ?? fleet.pools })
}

/** A copy of the fleet's pool list with the current sizes; undefined if no size changed. */
function resizePools(
  { fleet, poolRows, pools }: ViewStructure,
  changes: readonly Change[],
): PoolInput[] | undefined {
  let resizedPools: PoolInput[] | undefined
  for (const { id, kind } of changes) {
    if (kind !== 'pool') continue

    const row = poolRows.get(id)!
    const capacityBytes = nominalBytes(pools[row]!)
    if (capacityBytes === fleet.pools[row]!.capacityBytes) continue

    resizedPools ??= [...fleet.pools]
    resizedPools[row] = { ...resizedPools[row]!, capacityBytes }
  }

  return resizedPools
}

/**
 * Stores the new capacity (memory, CPU and so on) of each changed node in the scheduler's model.
 * Returns a copy of the fleet's node list with these capacities; undefined if no capacity changed.
 */
function resizeNodes(
  structure: ViewStructure,
  changes: readonly Change[],
): NodeInput[] | undefined {
  const { capacities, fleet } = structure
  let resizedNodes: NodeInput[] | undefined
  for (const { id, kind } of changes) {
    if (kind !== 'node' && kind !== 'inventory') continue

    const nodeName = kind === 'node' ? id : nodeOfSection(id)
    const row = fleet.nodeRow(nodeName)
    const isUnknownNode = row < 0
    if (isUnknownNode) continue

    const newCapacity = currentCapacity(structure, row)
    if (!newCapacity || sameData(capacities[row] ?? {}, newCapacity)) continue

    capacities[row] = newCapacity
    resizedNodes ??= [...fleet.nodes]
    const node: NodeInput = resizedNodes[row]!
    resizedNodes[row] = { ...node, capacity: { ...node.capacity, ...newCapacity } }

    for (const [resource, amount] of Object.entries(newCapacity)) {
      fleet.setCapacity(row, fleet.columnRow(resource), amount)
    }
  }

  return resizedNodes
}

/**
 * Whether a node's bridges and tunnels still have the uplinks and speeds that the view recorded.
 */
function keepsLinks({ nodeNames, links, state }: ViewStructure, row: number): boolean {
  const before = links.nodes[row]!
  const current = readNodeEgressPaths(state, nodeNames[row]!, links.mapped)
  return current === before || sameData([...current], [...before])
}

/**
 * Whether the view's bandwidth accounting is still valid after a network changed. It is if the
 * network still uses the same bridge or tunnel (egress path).
 */
function keepsEgressPath({ links, state }: ViewStructure, network: string): boolean {
  const before = links.pathByNetwork.get(network)
  const current = state.table('network').has(network)
    ? networkEgressPath(state, network)
    : undefined
  if (before === current) return true

  // A network that was just created or deleted has no VMs, so no reservation is affected. But if it
  // has bridge mappings, it may add or remove a path whose bandwidth must be tracked.
  const isCreatedOrDeleted = before === undefined || current === undefined
  return isCreatedOrDeleted && !isMappedPath(before ?? current)
}

/** The node name in an ID of the form "<node>/<name>", such as that of an inventory section. */
export function nodeOfSection(id: string): string {
  return id.slice(0, id.indexOf('/'))
}

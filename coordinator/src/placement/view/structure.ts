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
  const before = reusable?.before
  const rowsBefore = nodeNames.map((name) =>
    before && !reusable.changed.has(name) ? before.fleet.nodeRow(name) : -1,
  )

  /** The cached value for an unchanged node. */
  const reuse = <T>(byRow: readonly T[] | undefined, row: number) =>
    rowsBefore[row]! < 0 ? undefined : byRow?.[rowsBefore[row]!]

  const facts = nodeNames.map(
    (name, row) => reuse(before?.facts, row) ?? readNodeFacts(state, name),
  )

  const capacities = nodeNames.map(
    (name, row) => reuse(before?.capacities, row) ?? vmCapacity(state.nodes.get(name), facts[row]!),
  )

  const mapped = mappedEgressPaths(state)
  const egressPaths = nodeNames.map(
    (name, row) => reuse(before?.links.nodes, row) ?? readNodeEgressPaths(state, name, mapped),
  )

  const { links, withLinks } = buildLinkColumns(state, egressPaths, mapped)
  const nodes = nodeNames.map(
    (name, row): NodeInput =>
      reuse(before?.fleet.nodes, row) ?? {
        name,
        labels: state.nodes.get(name)?.meta.labels ?? {},
        ...withLinks(row, capacities[row] ?? {}),
      },
  )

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

  // The coarsest label has the fewest domains. The empty label means single nodes, and sorts last.
  const domainCount = (label: string) =>
    label === '' ? nodes.length + 1 : new Set(nodes.map((node) => node.labels[label])).size

  labels.sort((a, b) => domainCount(a) - domainCount(b) || compare(a, b))
  return { label: labels[0] ?? '', enforced: labels.length > 0 }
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
      if (row < 0 || !node || !sameData(fleet.nodes[row]!.labels, node.meta.labels)) return false
      return keepsColumns(structure, row)
    }
    case 'inventory': {
      const row = fleet.nodeRow(nodeOfSection(id))
      if (row < 0) return true

      if (id.endsWith('/nics') && !keepsLinks(structure, row)) return false
      return keepsColumns(structure, row)
    }
    case 'pool': {
      const row = poolRows.get(id)
      return row !== undefined && state.nodeIndex.candidate(id) === pools[row]
    }
    case 'network':
      return keepsEgressPath(structure, id)
    case 'ovsBridge': {
      const row = fleet.nodeRow(nodeOfSection(id))
      return row < 0 || keepsLinks(structure, row)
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
  const { capacities, fleet, poolRows } = structure

  // Each list is copied on its first change, and stays undefined if nothing in it changes.
  let resizedNodes: NodeInput[] | undefined
  let resizedPools: PoolInput[] | undefined
  for (const { id, kind } of changes) {
    if (kind === 'pool') {
      const row = poolRows.get(id)!
      const capacityBytes = nominalBytes(structure.pools[row]!)
      if (capacityBytes === fleet.pools[row]!.capacityBytes) continue

      resizedPools ??= [...fleet.pools]
      resizedPools[row] = { ...resizedPools[row]!, capacityBytes }
    }

    if (kind !== 'node' && kind !== 'inventory') continue

    const row = fleet.nodeRow(kind === 'node' ? id : nodeOfSection(id))
    const current = row < 0 ? undefined : currentCapacity(structure, row)
    if (!current || sameData(capacities[row] ?? {}, current)) continue

    capacities[row] = current
    resizedNodes ??= [...fleet.nodes]
    resizedNodes[row] = {
      ...resizedNodes[row]!,
      capacity: { ...resizedNodes[row]!.capacity, ...current },
    }

    for (const [column, amount] of Object.entries(current)) {
      fleet.setCapacity(row, fleet.columnRow(column), amount)
    }
  }

  if (!resizedNodes && !resizedPools) return fleet
  return fleet.describedAs({
    nodes: resizedNodes ?? fleet.nodes,
    pools: resizedPools ?? fleet.pools,
  })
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

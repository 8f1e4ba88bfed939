/** The fixed structure of a fleet view: node and pool rows, columns, labels and sizes. */

import { sameData } from '@keelson/shared/model'
import type { Candidate, Change, StateView } from '../../state/index.ts'
import { createFleet, type Fleet, type HostInput, type PoolInput } from '../fleet/index.ts'
import { enforcedForMachines } from '../policy/index.ts'
import { type HostFacts, machineCapacity, readHostFacts } from './host-facts.ts'
import { countLinks, type LinkColumns, readHostWays } from './link-columns.ts'
import { isMapped, mappedWays, wayOf } from './networks.ts'

/** What stays for the life of a view. */
export interface Structure {
  readonly state: StateView
  /** Nothing is placed in it at first. */
  readonly fleet: Fleet
  readonly hostNames: readonly string[]
  readonly pools: readonly Candidate[]
  /** Rows of pools by id. */
  readonly poolRows: ReadonlyMap<string, number>
  /** By node row. */
  readonly facts: HostFacts[]
  /** Each node's capacity for VMs, excluding links, by row; undefined if not reported. */
  readonly capacities: (Readonly<Record<string, number>> | undefined)[]
  readonly links: LinkColumns
}

/** The failure domain level at which failover capacity is counted, if a guarantee requires it. */
interface LossCover {
  readonly label: string
  readonly enforced: boolean
}

/** An earlier structure, valid for all unchanged nodes if its columns still apply. */
interface Known {
  readonly before: Structure
  readonly changed: ReadonlySet<string>
}

/** Rows of nodes and pools in the order of their names, whatever the order they came in. */
export function readStructure(state: StateView, known?: Known): Structure {
  const poolIds = state.pools.sortedIds()
  const pools = poolIds.map((id) => state.hosts.candidate(id)!)
  const poolRows = rowsOf(poolIds)
  const hostNames = hostNamesOf(state, pools)
  const hostRows = rowsOf(hostNames)
  const before = known?.before
  const rowsBefore = hostNames.map((name) =>
    before && !known.changed.has(name) ? before.fleet.hostRow(name) : -1,
  )
  /** The cached value for an unchanged node. */
  const earlier = <T>(byRow: readonly T[] | undefined, row: number) =>
    rowsBefore[row]! < 0 ? undefined : byRow?.[rowsBefore[row]!]
  const facts = hostNames.map(
    (name, row) => earlier(before?.facts, row) ?? readHostFacts(state, name),
  )
  const capacities = hostNames.map(
    (name, row) =>
      earlier(before?.capacities, row) ?? machineCapacity(state.nodes.get(name), facts[row]!),
  )
  const mapped = mappedWays(state)
  const ways = hostNames.map(
    (name, row) => earlier(before?.links.hosts, row) ?? readHostWays(state, name, mapped),
  )
  const { links, withLinks } = countLinks(state, ways, mapped)
  const hosts = hostNames.map(
    (name, row): HostInput =>
      earlier(before?.fleet.hosts, row) ?? {
        name,
        labels: state.nodes.get(name)?.meta.labels ?? {},
        ...withLinks(row, capacities[row] ?? {}),
      },
  )
  const columns = new Set<string>()
  for (const { capacity } of hosts) for (const column in capacity) columns.add(column)
  columns.delete('memory')
  columns.delete('cpu')
  const more = [...columns].sort(compare)
  const cover = lossCover(state, hosts)
  const fleet = createFleet({
    hosts,
    pools: pools.map((candidate) => ({
      name: candidate.pool.meta.name,
      host: hostRows.get(candidate.pool.spec.node)!,
      capacityBytes: nominalBytes(candidate),
    })),
    columns: more,
    standbyColumns: cover.enforced ? ['memory', 'cpu', ...more] : [],
    lossLabel: cover.label,
  })
  return { state, fleet, pools, poolRows, hostNames, facts, capacities, links }
}

/** Those that have a record, and those that only pools speak of. */
function hostNamesOf({ nodes }: StateView, pools: readonly Candidate[]): readonly string[] {
  const unknown = new Set<string>()
  for (const { pool } of pools) if (!nodes.has(pool.spec.node)) unknown.add(pool.spec.node)
  return [...nodes.sortedIds(), ...unknown].sort(compare)
}

function rowsOf(names: readonly string[]): ReadonlyMap<string, number> {
  const rows = new Map<string, number>()
  for (let row = 0; row < names.length; row++) rows.set(names[row]!, row)
  return rows
}

/**
 * Roughly the size that a pool could provision if nothing else used its space; the scheduler treats
 * it as the pool's size. Some kinds report a different total after every write, so it is rounded to
 * an eighth of a power of two.
 */
function nominalBytes({ overcommitPercent, thin, totalBytes }: Candidate): number {
  if (totalBytes <= 0) return 0
  const bytes = thin ? (totalBytes * overcommitPercent) / 100 : totalBytes
  return Math.round(2 ** (Math.round(Math.log2(bytes) * 8) / 8))
}

/** The coarsest failure domain whose loss VMs must survive under an enforced policy. */
function lossCover(state: StateView, hosts: readonly HostInput[]): LossCover {
  const labels = enforcedForMachines(state)
  const domainCount = (label: string) =>
    label === '' ? hosts.length + 1 : new Set(hosts.map((host) => host.labels[label])).size
  labels.sort((a, b) => domainCount(a) - domainCount(b) || compare(a, b))
  return { label: labels[0] ?? '', enforced: labels.length > 0 }
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** Whether a change leaves rows, columns, labels and policies as they are. */
export function keepsStructure(structure: Structure, { kind, id }: Change): boolean {
  const { fleet, pools, poolRows, state } = structure
  switch (kind) {
    case 'policy':
      return false
    case 'node': {
      const row = fleet.hostRow(id)
      const node = state.nodes.get(id)
      if (row < 0 || !node || !sameData(fleet.hosts[row]!.labels, node.meta.labels)) return false
      return keepsColumns(structure, row)
    }
    case 'inventory': {
      const row = fleet.hostRow(hostOfSection(id))
      if (row < 0) return true
      return (!id.endsWith('/nics') || keepsLinks(structure, row)) && keepsColumns(structure, row)
    }
    case 'pool': {
      const row = poolRows.get(id)
      return row !== undefined && state.hosts.candidate(id) === pools[row]
    }
    case 'network':
      return keepsWay(structure, id)
    case 'ovsBridge': {
      const row = fleet.hostRow(hostOfSection(id))
      return row < 0 || keepsLinks(structure, row)
    }
    default:
      return true
  }
}

function capacityNow({ hostNames, state }: Structure, row: number) {
  const name = hostNames[row]!
  return machineCapacity(state.nodes.get(name), readHostFacts(state, name))
}

/** A column that a node loses may exist on no other node. */
function keepsColumns(structure: Structure, row: number): boolean {
  const [before = {}, now = {}] = [structure.capacities[row], capacityNow(structure, row)]
  return (
    Object.keys(before).every((column) => column in now) &&
    Object.keys(now).every((column) => structure.fleet.columnRow(column) >= 0)
  )
}

/**
 * The fleet with the sizes that nodes and pools have after changes that keep the structure; the
 * very same if none has another. Costs a look at every row, not at what is placed.
 */
export function resized(structure: Structure, changes: readonly Change[]): Fleet {
  const { capacities, fleet, poolRows } = structure
  let [hosts, pools]: [HostInput[]?, PoolInput[]?] = []
  for (const { id, kind } of changes) {
    if (kind === 'pool') {
      const row = poolRows.get(id)!
      const capacityBytes = nominalBytes(structure.pools[row]!)
      if (capacityBytes === fleet.pools[row]!.capacityBytes) continue
      pools ??= [...fleet.pools]
      pools[row] = { ...pools[row]!, capacityBytes }
    }
    if (kind !== 'node' && kind !== 'inventory') continue
    const row = fleet.hostRow(kind === 'node' ? id : hostOfSection(id))
    const now = row < 0 ? undefined : capacityNow(structure, row)
    if (!now || sameData(capacities[row] ?? {}, now)) continue
    capacities[row] = now
    hosts ??= [...fleet.hosts]
    hosts[row] = { ...hosts[row]!, capacity: { ...hosts[row]!.capacity, ...now } }
    for (const [column, amount] of Object.entries(now))
      fleet.setCapacity(row, fleet.columnRow(column), amount)
  }
  if (!hosts && !pools) return fleet
  return fleet.describedAs({ hosts: hosts ?? fleet.hosts, pools: pools ?? fleet.pools })
}

function keepsLinks({ hostNames, links, state }: Structure, row: number): boolean {
  const before = links.hosts[row]!
  const now = readHostWays(state, hostNames[row]!, links.mapped)
  return now === before || sameData([...now], [...before])
}

/** A network has no VMs when it is created or deleted, but its mappings determine the columns. */
function keepsWay({ links, state }: Structure, network: string): boolean {
  const before = links.ofNetwork.get(network)
  const now = state.table('network').has(network) ? wayOf(state, network) : undefined
  if (before === now) return true
  return (before === undefined || now === undefined) && !isMapped(before ?? now)
}

/** Node of an inventory section. */
export function hostOfSection(id: string): string {
  return id.slice(0, id.indexOf('/'))
}

/**
 * Remaps existing placements to new rows when nodes or pools are added or removed. Reading their
 * records again would take several times as long.
 */
import { sameData, type VirtualMachine } from '@keelson/shared/model'
import { type Change, createSelection, type RecordKind } from '../../state/index.ts'
import { type Kept, keepNothing, take, takePools } from './keeping.ts'
import { hostOfSection, readStructure, type Structure } from './structure.ts'

/** Record kinds that describe one node and are named after it. */
const OF_HOSTS: ReadonlySet<RecordKind> = new Set(['node', 'inventory', 'pool', 'ovsBridge'])

const isOfHost = ({ kind }: Change): boolean => OF_HOSTS.has(kind)

/** Whether what is placed can be moved to the structure that a change makes. */
export const isMovedBy = (change: Change): boolean => isOfHost(change) || change.kind === 'policy'

/** VMs whose reservation comes from policies, because their records have none. */
const unreserved = createSelection(
  ({ status }: VirtualMachine) => status.node !== '' && status.reserved === undefined,
)

/**
 * The view's data after changes in which only nodes and policies alter the structure. Undefined if
 * VMs would now use other columns.
 */
export function moved(before: Kept, changes: readonly Change[]): Kept | undefined {
  const { hosts, virtualMachines } = before.state
  const changed = new Set(
    changes.filter(isOfHost).map(({ id, kind }) => (kind === 'node' ? id : hostOfSection(id))),
  )
  const structure = readStructure(before.state, { before, changed })
  if (!sameData(columnsOf(before), columnsOf(structure))) return undefined
  const kept = keepNothing(structure)
  carry(before, kept)
  for (const host of changed) {
    for (const id of hosts.volumesOn(host)) take(kept, { kind: 'volume', id })
    for (const id of hosts.snapshotsOn(host)) take(kept, { kind: 'snapshot', id })
    for (const id of hosts.machinesOn(host)) take(kept, { kind: 'virtualMachine', id })
  }
  for (const change of changes) if (!isOfHost(change)) take(kept, change)
  if (changes.some(({ kind }) => kind === 'policy'))
    for (const { meta } of unreserved(virtualMachines))
      take(kept, { kind: 'virtualMachine', id: meta.name })
  takePools(kept)
  return kept
}

function columnsOf({ fleet, links }: Structure) {
  return [fleet.columns.map(({ name }) => name), Object.fromEntries(links.ofWay)]
}

/** Leaves out what stands on rows that are gone. */
function carry(before: Kept, { bound, fleet, poolRows, snapshotPools }: Kept): void {
  const hostTo = before.hostNames.map((name) => fleet.hostRow(name))
  const poolTo = Array.from(before.poolRows.keys(), (id) => poolRows.get(id) ?? -1)
  const rowsOf = (rows: readonly number[]) =>
    rows.map((row) => poolTo[row]!).filter((row) => row >= 0)
  for (const name of before.bound) bound.add(name)
  for (const [name, rows] of before.snapshotPools) snapshotPools.set(name, rowsOf(rows))
  fleet.adopt(before.fleet, { hosts: hostTo, pools: poolTo })
}

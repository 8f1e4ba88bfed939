/**
 * Carries existing placements over to the scheduler's renumbered arrays when nodes or pools are
 * added or removed. Reading their records again would take several times as long.
 */
import { sameData, type VirtualMachine } from '@keelson/shared/model'
import { type Change, createSelection, type RecordKind } from '../../state/index.ts'
import {
  applyRecordChange,
  createEmptyViewData,
  updatePoolCapacities,
  type ViewData,
} from './incremental-update.ts'
import { nodeOfSection, readStructure, type ViewStructure } from './structure.ts'

/** Record kinds that describe one node and are named after it. */
const OF_NODES: ReadonlySet<RecordKind> = new Set(['node', 'inventory', 'pool', 'ovsBridge'])

const isOfNode = ({ kind }: Change): boolean => OF_NODES.has(kind)

/** Whether what is placed can be moved to the structure that a change makes. */
export const canRemapAfter = (change: Change): boolean =>
  isOfNode(change) || change.kind === 'policy'

/** VMs whose reservation comes from policies, because their records have none. */
const unreserved = createSelection(
  ({ status }: VirtualMachine) => status.node !== '' && status.reserved === undefined,
)

/**
 * The view's data after changes in which only nodes and policies alter the structure. Undefined if
 * VMs would now use other columns.
 */
export function remapViewData(before: ViewData, changes: readonly Change[]): ViewData | undefined {
  const { nodeIndex, virtualMachines } = before.state
  const changed = new Set(
    changes.filter(isOfNode).map(({ id, kind }) => (kind === 'node' ? id : nodeOfSection(id))),
  )

  const structure = readStructure(before.state, { before, changed })
  if (!sameData(columnsOf(before), columnsOf(structure))) return undefined

  const kept = createEmptyViewData(structure)
  carry(before, kept)

  for (const node of changed) {
    for (const id of nodeIndex.volumesOn(node)) applyRecordChange(kept, { kind: 'volume', id })
    for (const id of nodeIndex.snapshotsOn(node)) applyRecordChange(kept, { kind: 'snapshot', id })

    for (const id of [...nodeIndex.vmsOn(node), ...nodeIndex.vmsExpectedOn(node)]) {
      applyRecordChange(kept, { kind: 'virtualMachine', id })
    }
  }

  for (const change of changes) {
    if (!isOfNode(change)) applyRecordChange(kept, change)
  }

  if (changes.some(({ kind }) => kind === 'policy')) {
    for (const { meta } of unreserved(virtualMachines)) {
      applyRecordChange(kept, { kind: 'virtualMachine', id: meta.name })
    }
  }

  updatePoolCapacities(kept)
  return kept
}

function columnsOf({ fleet, links }: ViewStructure) {
  return [fleet.columns.map(({ name }) => name), Object.fromEntries(links.ofWay)]
}

/** Leaves out what stands on rows that are gone. */
function carry(before: ViewData, { bound, fleet, poolRows, claimedPools }: ViewData): void {
  const nodeTo = before.nodeNames.map((name) => fleet.nodeRow(name))
  const poolTo = Array.from(before.poolRows.keys(), (id) => poolRows.get(id) ?? -1)
  const rowsOf = (rows: readonly number[]) =>
    rows.map((row) => poolTo[row]!).filter((row) => row >= 0)

  for (const name of before.bound) bound.add(name)
  for (const [name, rows] of before.claimedPools) claimedPools.set(name, rowsOf(rows))
  fleet.adopt(before.fleet, { nodes: nodeTo, pools: poolTo })
}

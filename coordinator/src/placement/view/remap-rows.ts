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
const NODE_SCOPED_KINDS: ReadonlySet<RecordKind> = new Set([
  'node',
  'inventory',
  'pool',
  'ovsBridge',
])

const isNodeScoped = ({ kind }: Change): boolean => NODE_SCOPED_KINDS.has(kind)

/** Whether existing placements can be carried over after this change, instead of being reloaded. */
export const canRemapAfter = (change: Change): boolean =>
  isNodeScoped(change) || change.kind === 'policy'

/** VMs whose reservation comes from policies, because their records have none. */
const vmsWithoutReservation = createSelection(
  ({ status }: VirtualMachine) => status.node !== '' && status.reserved === undefined,
)

/**
 * Builds new view data after nodes, pools or policies changed, copying the existing placements
 * instead of rereading every record. Returns undefined if the set of counted resources (columns)
 * changed, because the amounts recorded for VMs refer to columns by index.
 */
export function remapViewData(before: ViewData, changes: readonly Change[]): ViewData | undefined {
  const { nodeIndex, virtualMachines } = before.state
  const changedNodes = new Set(
    changes.filter(isNodeScoped).map(({ id, kind }) => (kind === 'node' ? id : nodeOfSection(id))),
  )

  const structure = readStructure(before.state, { before, changed: changedNodes })
  if (!sameData(columnsOf(before), columnsOf(structure))) return undefined

  const remapped = createEmptyViewData(structure)
  copyPlacements(before, remapped)

  // The copied placements may be out of date on the changed nodes, so reread their workloads.
  for (const node of changedNodes) {
    for (const id of nodeIndex.volumesOn(node)) applyRecordChange(remapped, { kind: 'volume', id })

    for (const id of nodeIndex.snapshotsOn(node)) {
      applyRecordChange(remapped, { kind: 'snapshot', id })
    }

    for (const id of [...nodeIndex.vmsOn(node), ...nodeIndex.vmsExpectedOn(node)]) {
      applyRecordChange(remapped, { kind: 'virtualMachine', id })
    }
  }

  // Apply the remaining changes, which `readStructure` has not covered.
  for (const change of changes) {
    if (!isNodeScoped(change)) applyRecordChange(remapped, change)
  }

  // A VM without a stored reservation derives it from the policy, so it must be recomputed.
  if (changes.some(({ kind }) => kind === 'policy')) {
    for (const { meta } of vmsWithoutReservation(virtualMachines)) {
      applyRecordChange(remapped, { kind: 'virtualMachine', id: meta.name })
    }
  }

  updatePoolCapacities(remapped)
  return remapped
}

/** A comparable summary of the resources (columns) that a view counts, including link bandwidth. */
function columnsOf({ fleet, links }: ViewStructure) {
  return [fleet.columns.map(({ name }) => name), Object.fromEntries(links.columnsByPath)]
}

/**
 * Copies the VM and volume placements from `before` into new view data, in which nodes and pools
 * have different indexes (rows). Placements on removed nodes and pools (row -1) are dropped.
 */
function copyPlacements(
  before: ViewData,
  { bound: constrainingWorkloads, fleet, poolRows, claimedPools }: ViewData,
): void {
  const newNodeRows = before.nodeNames.map((name) => fleet.nodeRow(name))
  const newPoolRows = Array.from(before.poolRows.keys(), (id) => poolRows.get(id) ?? -1)
  const remapPoolRows = (rows: readonly number[]) =>
    rows.map((row) => newPoolRows[row]!).filter((row) => row >= 0)

  // The VMs and volumes whose placement group or required anti-affinity restricts where others may
  // go. They are listed by name, so they need no remapping.
  for (const name of before.bound) constrainingWorkloads.add(name)
  for (const [name, rows] of before.claimedPools) claimedPools.set(name, remapPoolRows(rows))
  fleet.adopt(before.fleet, { nodes: newNodeRows, pools: newPoolRows })
}

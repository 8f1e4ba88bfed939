/**
 * Coordinates libvirt live migration: the source node sends the guest and the target receives it.
 * Neither restarts the VM meanwhile. Afterwards no node starts it until all others have released it
 * or are confirmed off.
 */

import type { VirtualMachine } from '@keelson/shared/model'
import type { ItemSpec } from '@keelson/shared/node-items'
import {
  createGrouping,
  type Draft,
  type StateView,
  tunnelAddressOf,
} from '../../../state/index.ts'
import { type AssignmentRecord, assignmentRecordId } from '../../common/assignment.ts'
import { currentOffConfirmation, isOnline } from '../../common/lookup.ts'
import type { Report } from '../../common/on-nodes.ts'
import { isReplicated } from '../../storage/volume/attach.ts'
import { liveMigrationTarget } from './migratability.ts'
import { endMigration } from './migration.ts'

/** The fields of the VM's spec that a migration or failover overrides on a node. */
export function migrationOverrides(
  state: StateView,
  vm: VirtualMachine,
  node: string,
): Partial<ItemSpec<'machine'>> | undefined {
  const { name } = vm.meta
  const { node: from, startedAt } = vm.status
  const to = liveMigrationTarget(state, vm)

  const placeOf = (host: string) => {
    const record = state.nodes.get(host)
    return { node: host, uid: record?.meta.uid ?? '', address: tunnelAddressOf(record) }
  }

  if (to === undefined) {
    const holder = holderOf(state, { name, node })
    return holder === undefined ? undefined : { move: { role: 'Waits', peer: { node: holder } } }
  }

  if (node === to) {
    const { address } = placeOf(to)
    const until = sharedUntil(state, vm, to)
    return {
      isRunning: false,
      move: { role: 'Arrives', peer: placeOf(from), address, startedAt, until },
    }
  }

  // That its guest may be there is on record before it can be.
  if (holderOf(state, { name, node }) !== to) {
    return { isRunning: true, move: { role: 'Waits', peer: { node: to } } }
  }

  const id = state.runningOperation('VirtualMachineMove', `vm/${name}`)?.meta.name ?? ''
  return { isRunning: true, move: { role: 'Leaves', peer: placeOf(to), id } }
}

/** When the first volume attachment on the target node expires, unless it is extended. */
function sharedUntil(
  { volumes }: StateView,
  { status }: VirtualMachine,
  node: string,
): number | undefined {
  const ends = status.disks.flatMap(({ volume }) => {
    const all = volumes.get(volume)?.status.attachments ?? []
    return all.find((one) => one.node === node)?.expiresAt ?? []
  })

  return ends.length === 0 ? undefined : Math.min(...ends)
}

/** Another node that may hold the VM; undefined if there is none. */
function holderOf(
  state: StateView,
  { name, node }: Pick<AssignmentRecord, 'name' | 'node'>,
): string | undefined {
  const item = state.table('hostItem').get(assignmentRecordId(node, { kind: 'machine', name }))
  if (item?.heldBy === undefined || holds(state, name, item.heldBy)) return item?.heldBy
  return findHolder(state, item)
}

function findHolder(state: StateView, { name, node }: AssignmentRecord): string | undefined {
  return state.nodes.sortedIds().find((other) => other !== node && holds(state, name, other))
}

/** Whether a node was assigned a VM, has not released it, and may be powered on. */
function holds(state: StateView, name: string, node: string): boolean {
  const item = state.table('hostItem').get(assignmentRecordId(node, { kind: 'machine', name }))
  return (
    item !== undefined &&
    !item.isOutvoted &&
    currentOffConfirmation(state.nodes.get(node)) === undefined
  )
}

/** The latest failover from another node that has neither released the VM nor been fenced. */
export function takeoverOf(
  state: StateView,
  name: string,
  node: string,
): ItemSpec<'machine'>['takeover'] {
  const rivals = outvotedByVm(state.table('hostItem'), name).filter(
    (one) => one.node !== node && !currentOffConfirmation(state.nodes.get(one.node)),
  )

  return rivals.map(({ takeover }) => takeover!).sort((a, b) => b.at - a.at)[0]
}

const outvotedByVm = createGrouping(({ name, takeover }: AssignmentRecord) =>
  takeover ? name : '',
)

/** Records which other node may still have the VM. */
export function recordPreviousHolder(draft: Draft, { kind, name, node }: AssignmentRecord): void {
  const { state } = draft
  const vm = draft.get('virtualMachine', name)
  const id = assignmentRecordId(node, { kind, name })
  const item = draft.get('hostItem', id)
  if (!vm || !item) return

  const { heldBy: before, isOutvoted, takeover: _, ...rest } = item
  const target = liveMigrationTarget(state, vm)
  const heldBy = target === undefined || target === node ? findHolder(state, item) : target
  if (heldBy !== before || isOutvoted) {
    draft.put('hostItem', id, { ...rest, ...(heldBy && { heldBy }) })
  }
}

/**
 * The node to which a VM has migrated, as reported by that node or by the VM's own. A returning
 * node may still report a VM that now runs elsewhere.
 */
export function migrationArrivalNode(
  draft: Draft,
  { name, node }: AssignmentRecord,
  item: Report<'machine'>,
): string | undefined {
  const vm = draft.get('virtualMachine', name)
  const { movedTo, state } = item.status
  if (!vm) return undefined

  const { node: own, targetNode } = vm.status
  if (own === node) {
    const isThere = movedTo !== undefined && movedTo !== node && holds(draft.state, name, movedTo)
    return isThere ? movedTo : undefined
  }

  // The VM's own node reports its location, if it can.
  const isSent = holderOf(draft.state, { name, node: own }) === node && !isOnline(draft.state, own)
  return state === 'Running' && (targetNode === node || isSent) ? node : undefined
}

/**
 * Two migrations may fail with the same message, so the message alone does not show a second
 * failure.
 */
export function recordMigrationFailure(
  draft: Draft,
  { name, node }: AssignmentRecord,
  { message, status }: Report<'machine'>,
): void {
  const vm = draft.get('virtualMachine', name)
  const operation = draft.state.runningOperation('VirtualMachineMove', `vm/${name}`)
  const { gaveUp } = status
  if (vm?.status.node !== node || !operation || operation.meta.name !== gaveUp) return

  draft.put('virtualMachine', name, endMigration(draft, vm, 'Failed', message))
}

/** VMs whose node waits until another one has let go of them. */
export function vmsAwaitingRelease(state: StateView): readonly string[] {
  const items = [...state.table('hostItem').values()]
  return items.flatMap(({ heldBy, name }) => (heldBy === undefined ? [] : name))
}

/** How long a dual-primary attachment lasts unless it is renewed. */
export const DUAL_PRIMARY_MS = 600_000

/**
 * The volumes to attach on a migration's target. They are listed again at half their attachment's
 * lifetime.
 */
export function volumesNeedingDualPrimary(
  state: StateView,
  { isLeaving, kind, name, node }: AssignmentRecord,
  now: number,
): readonly string[] {
  const vm = kind === 'machine' && !isLeaving ? state.virtualMachines.get(name) : undefined
  if (!vm || liveMigrationTarget(state, vm) !== node) return []
  return vm.status.disks.flatMap(({ volume }) => {
    const record = state.volumes.get(volume)
    if (!record || !isReplicated(record)) return []

    const own = record.status.attachments?.find((one) => one.node === node)
    const isFresh = own && (own.expiresAt ?? Number.POSITIVE_INFINITY) > now + DUAL_PRIMARY_MS / 2
    return isFresh ? [] : volume
  })
}

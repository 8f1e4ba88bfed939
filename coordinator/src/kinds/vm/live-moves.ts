/**
 * Coordinates libvirt live migration: the source node sends the guest and the target receives it.
 * Neither restarts the VM meanwhile. Afterwards no node starts it until all others have released it
 * or are confirmed off.
 */

import type { VirtualMachine } from '@keelson/shared/model'
import type { ItemSpec } from '@keelson/shared/node-items'
import { type Draft, type StateView, tunnelAddressOf } from '../../state/index.ts'
import { type HostItem, hostItemId } from '../common/host-item.ts'
import { isOnline, offWord } from '../common/lookup.ts'
import type { Report } from '../common/on-nodes.ts'
import { isReplicated } from '../volume/attach.ts'
import { liveTarget } from './live.ts'
import { endMove } from './move.ts'

/** The fields of the VM's spec that a migration or failover overrides on a node. */
export function orderFor(
  state: StateView,
  machine: VirtualMachine,
  node: string,
): Partial<ItemSpec<'machine'>> | undefined {
  const { name } = machine.meta
  const { node: from, startedAt } = machine.status
  const to = liveTarget(state, machine)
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
    const until = sharedUntil(state, machine, to)
    return {
      isRunning: false,
      move: { role: 'Arrives', peer: placeOf(from), address, startedAt, until },
    }
  }
  // That its guest may be there is on record before it can be.
  if (holderOf(state, { name, node }) !== to)
    return { isRunning: true, move: { role: 'Waits', peer: { node: to } } }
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
  { name, node }: Pick<HostItem, 'name' | 'node'>,
): string | undefined {
  const item = state.table('hostItem').get(hostItemId(node, { kind: 'machine', name }))
  if (item?.heldBy === undefined || holds(state, name, item.heldBy)) return item?.heldBy
  return findHolder(state, item)
}

function findHolder(state: StateView, { name, node }: HostItem): string | undefined {
  return state.nodes.sortedIds().find((other) => other !== node && holds(state, name, other))
}

/** Whether a node was assigned a VM, has not released it, and may be powered on. */
function holds(state: StateView, name: string, node: string): boolean {
  const item = state.table('hostItem').get(hostItemId(node, { kind: 'machine', name }))
  return item !== undefined && !item.isOutvoted && offWord(state.nodes.get(node)) === undefined
}

/** Records which other node may still have the VM. */
export function rememberHolder(draft: Draft, { kind, name, node }: HostItem): void {
  const { state } = draft
  const machine = draft.get('virtualMachine', name)
  const id = hostItemId(node, { kind, name })
  const item = draft.get('hostItem', id)
  if (!machine || !item) return
  const { heldBy: before, isOutvoted, ...rest } = item
  const target = liveTarget(state, machine)
  const heldBy = target === undefined || target === node ? findHolder(state, item) : target
  if (heldBy !== before || isOutvoted)
    draft.put('hostItem', id, { ...rest, ...(heldBy && { heldBy }) })
}

/**
 * The node to which a VM has migrated, as reported by that node or by the VM's own. A returning
 * node may still report a VM that now runs elsewhere.
 */
export function arrivedOn(
  draft: Draft,
  { name, node }: HostItem,
  item: Report<'machine'>,
): string | undefined {
  const machine = draft.get('virtualMachine', name)
  const { movedTo, state } = item.status
  if (!machine) return undefined
  const { node: own, targetNode } = machine.status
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
export function noteFailure(
  draft: Draft,
  { name, node }: HostItem,
  { message, status }: Report<'machine'>,
): void {
  const machine = draft.get('virtualMachine', name)
  const operation = draft.state.runningOperation('VirtualMachineMove', `vm/${name}`)
  const { gaveUp } = status
  if (machine?.status.node !== node || !operation || operation.meta.name !== gaveUp) return
  draft.put('virtualMachine', name, endMove(draft, machine, 'Failed', message))
}

/** VMs whose node waits until another one has let go of them. */
export function waitingMachines(state: StateView): readonly string[] {
  const items = [...state.table('hostItem').values()]
  return items.flatMap(({ heldBy, name }) => (heldBy === undefined ? [] : name))
}

/** How long a dual-primary attachment lasts unless it is renewed. */
export const SHARED_MS = 600_000

/**
 * The volumes to attach on a migration's target. They are listed again at half their attachment's
 * lifetime.
 */
export function volumesToShare(
  state: StateView,
  { isLeaving, kind, name, node }: HostItem,
  now: number,
): readonly string[] {
  const machine = kind === 'machine' && !isLeaving ? state.virtualMachines.get(name) : undefined
  if (!machine || liveTarget(state, machine) !== node) return []
  return machine.status.disks.flatMap(({ volume }) => {
    const record = state.volumes.get(volume)
    if (!record || !isReplicated(record)) return []
    const own = record.status.attachments?.find((one) => one.node === node)
    const isFresh = own && (own.expiresAt ?? Number.POSITIVE_INFINITY) > now + SHARED_MS / 2
    return isFresh ? [] : volume
  })
}

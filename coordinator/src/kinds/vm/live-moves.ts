/**
 * Machines that agents take to other hosts while they run. Both hosts are told: the old one to send
 * the guest, the new one to let it in. Neither starts it anew meanwhile, and afterwards none does
 * before all others have let go of it or are off for certain.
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

/** When the first volume is taken from the new host, unless it gets more time. */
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

/** Another host that may have the machine; undefined if none has. */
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

/** Whether a host was told of a machine, has not let go of it, and may be on. */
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
 * The host on which a guest has arrived by what another host than its own says, or its own of
 * another. A host that comes back may still tell of one that runs elsewhere by now.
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
  // Its own host will say where it is, if it can.
  const isSent = holderOf(draft.state, { name, node: own }) === node && !isOnline(draft.state, own)
  return state === 'Running' && (targetNode === node || isSent) ? node : undefined
}

/** Two moves may fail with the same words, so that these do not tell that the second one has. */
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

/** Machines whose host waits until another one has let go of them. */
export function waitingMachines(state: StateView): readonly string[] {
  const items = [...state.table('hostItem').values()]
  return items.flatMap(({ heldBy, name }) => (heldBy === undefined ? [] : name))
}

/** How long two hosts may use a volume unless that is said again, in milliseconds. */
export const SHARED_MS = 600_000

/**
 * Volumes that the host of an item is to use beside another one, so that a guest can get there;
 * again when half of the time is over.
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

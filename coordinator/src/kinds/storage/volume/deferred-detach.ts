/**
 * Detaches a volume that a VM has released, at once or as soon as that is safe. A condition marks
 * the pending detach, which tells the attachment apart from one that a user made.
 */

import { DETACHING_FROM, setCondition } from '@keelson/shared/model'
import { findConflict } from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { mayHoldVm } from '../../common/possible-guests.ts'
import { withStatus } from '../replica/status.ts'
import { putVolume } from '../replica/volume-record.ts'
import { cancelDetach, detachFrom } from './attach.ts'

/** After `VmLeft` the node has closed the volume. After `DiskRemoved` a guest may still have it. */
type ReleaseReason = 'VmLeft' | 'DiskRemoved'

/** Detaches a volume from a node, now or as soon as that is safe. */
export function releaseVolume(
  draft: Draft,
  name: string,
  node: string,
  reason: ReleaseReason,
): void {
  const volume = draft.get('volume', name)
  if (!volume?.status.attachments?.some((attachment) => attachment.node === node)) return

  const message = whyDetachDeferred(draft.state, name, node, reason)
  if (message === undefined) return detachFrom(draft, name, node)

  // Remember the pending detach as a condition, which `decideFinishDetaches` acts on later.
  const condition = { type: DETACHING_FROM + node, status: 'True', reason, message } as const
  const conditions = setCondition(volume.status.conditions, condition, draft.stamp.now)
  if (conditions !== volume.status.conditions) putVolume(draft, withStatus(volume, { conditions }))
}

/**
 * Why a volume that a VM has released cannot be detached from the node yet; undefined if it can.
 */
function whyDetachDeferred(
  state: StateView,
  name: string,
  node: string,
  reason: ReleaseReason,
): string | undefined {
  if (state.volumes.get(name)?.status.migration) return 'waiting for a storage migration'
  if (findConflict(state, `volume/${name}`, 'detach')) return 'waiting for a snapshot'

  // If the VM has left, the device is closed. A removed disk may still be open in the guest.
  if (reason === 'VmLeft') return undefined
  if (!isOnline(state, node)) return 'waiting for the node, which is offline'

  const isDualPrimary = state.volumes.get(name)?.status.attachments?.length === 2

  // No record says which VM had the disk, so any migrating VM on the node may still be using it.
  const isMigrating = [...state.nodeIndex.vmsOn(node)].some(
    (vm) => state.virtualMachines.get(vm)?.status.targetNode,
  )

  return isDualPrimary && isMigrating ? 'waiting for a live migration' : undefined
}

/** Carries out the pending detaches that are possible now, unless a VM uses the volume again. */
export function decideFinishDetaches(
  state: StateView,
  { stamp, volumes }: CommandOf<'FinishDetaches'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const name of volumes) {
    // A pending detach is stored as a condition whose type is DETACHING_FROM plus the node's name.
    for (const { reason, type } of state.volumes.get(name)?.status.conditions ?? []) {
      if (!type.startsWith(DETACHING_FROM)) continue

      const node = type.slice(DETACHING_FROM.length)
      const isUsed = [...state.nodeIndex.vmsOf(name)].some((vm) => mayHoldVm(state, vm, node))
      if (isUsed) cancelDetach(draft, name, node)
      else releaseVolume(draft, name, node, reason as ReleaseReason)
    }
  }

  return draft.decision({ name: '' })
}

/** Whether the node was sent the VM, and has not confirmed its removal. */
export function isAssigned(state: StateView, vm: string, node: string): boolean {
  return state.table('hostItem').has(assignmentRecordId(node, { kind: 'machine', name: vm }))
}

/** Derives and stores the phase of a VM snapshot from its volume snapshots. */

import {
  isExpendable,
  type Snapshot,
  type VirtualMachine,
  type VmSnapshot,
  type VmSnapshotStatus,
} from '@keelson/shared/model'
import { createDraft, type Draft, type StateView, type VmRecord } from '../../../state/index.ts'
import type { CommandOf, Decision, Labels } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { abortSnapshot } from '../../storage/snapshot/consistency-group.ts'

/** The VM snapshot of that name, or NOT_FOUND. */
export function findVmSnapshot(state: StateView, name: string): VmSnapshot {
  return requireFound(state.table('vmSnapshot').get(name), 'VM snapshot', name)
}

/** FAILED_PRECONDITION unless the snapshot is Ready and, if `vm` is given, was taken of it. */
export function requireUsable(state: StateView, snapshot: VmSnapshot, vm?: VirtualMachine): void {
  const { name } = snapshot.meta
  if (vm && vm.meta.uid !== snapshot.status.vmUid) {
    refusePrecondition(
      `VM snapshot "${name}" was not taken of VM "${vm.meta.name}"`,
      `keelson vm snapshot list --vm ${vm.meta.name}`,
    )
  }

  const { message, phase } = currentPhase(state, snapshot)
  if (phase !== 'Ready') {
    refusePrecondition(
      `VM snapshot "${name}" is ${phase}`,
      message || 'only a Ready snapshot can be used',
    )
  }
}

/** The volume snapshots that still exist. */
export function volumeSnapshotsOf(state: StateView, { meta, status }: VmSnapshot): Snapshot[] {
  return status.disks
    .flatMap(({ snapshot }) => state.snapshots.get(snapshot) ?? [])
    .filter((member) => member.status.vmSnapshot === meta.name)
}

/**
 * Derives a VM snapshot's phase from the snapshots of its disks: Deleting if none remains, Failed
 * if any is missing or has failed, Ready if all are Ready, and otherwise Pending.
 */
function currentPhase(
  state: StateView,
  snapshot: VmSnapshot,
): Pick<VmSnapshotStatus, 'phase' | 'message'> {
  const remaining = volumeSnapshotsOf(state, snapshot).filter(
    ({ status }) => status.phase !== 'Deleting',
  )
  if (remaining.length === 0) return { phase: 'Deleting', message: '' }

  for (const disk of snapshot.status.disks) {
    const status = remaining.find(({ meta }) => meta.name === disk.snapshot)?.status
    if (status && status.phase !== 'Failed') continue

    const cause = status ? 'has failed' : 'no longer exists'
    return { phase: 'Failed', message: `the snapshot of disk "${disk.name}" ${cause}` }
  }

  const isReady = remaining.every(({ status }) => status.phase === 'Ready')
  return { phase: isReady ? 'Ready' : 'Pending', message: '' }
}

/**
 * Whether the VM snapshot is Failed only because some of its volume snapshots no longer exist. None
 * of the remaining ones has failed, so their disks can still be restored.
 */
export function isPartial(state: StateView, snapshot: VmSnapshot): boolean {
  const phases = volumeSnapshotsOf(state, snapshot).map(({ status }) => status.phase)
  return snapshot.status.phase === 'Failed' && !phases.includes('Failed')
}

/** The snapshot with an up-to-date phase; the same object if it has that already. */
export function withCurrentPhase(state: StateView, snapshot: VmSnapshot): VmSnapshot {
  const { meta, status } = snapshot
  if (meta.deletionRequestedAt !== undefined) return snapshot

  const { message, phase } = currentPhase(state, snapshot)
  if (phase === status.phase && message === status.message) return snapshot
  return { ...snapshot, status: { ...status, phase, message } }
}

/** Whether RefreshVmSnapshot would change the record. */
export function isVmSnapshotStale(state: StateView, snapshot: VmSnapshot): boolean {
  return (
    volumeSnapshotsOf(state, snapshot).length === 0 ||
    withCurrentPhase(state, snapshot) !== snapshot
  )
}

/** Stores the current phase, and removes a VM snapshot that has no volume snapshot left. */
export function decideRefreshVmSnapshot(
  state: StateView,
  { name, stamp }: CommandOf<'RefreshVmSnapshot'>,
): Decision {
  const draft = createDraft(state, stamp)
  const snapshot = state.table('vmSnapshot').get(name)
  if (!snapshot || !isVmSnapshotStale(state, snapshot)) return draft.decision({ name })

  const subject = `vm-snapshot/${name}`
  const next = withCurrentPhase(state, snapshot)
  const { message, phase } = next.status
  if (volumeSnapshotsOf(state, snapshot).length === 0) {
    draft.remove('vmSnapshot', name)
    draft.event('Normal', 'VmSnapshotDeleted', subject, 'removed from all nodes')
  } else if (phase === 'Deleting') {
    // All its volume snapshots are being deleted, for example because taking them was aborted.
    markVmSnapshotDeleting(draft, snapshot)
  } else {
    draft.put('vmSnapshot', name, next)
  }

  // An expendable snapshot loses a disk's snapshot when that disk is moved or deleted. The request
  // that did so has already warned the user, so no second warning is needed.
  const isExpected = isExpendable(snapshot) && isPartial(state, next)
  if (phase === 'Failed' && !isExpected) {
    draft.event('Warning', 'VmSnapshotFailed', subject, message)
  }

  return draft.decision({ name })
}

/** Starts deleting a VM snapshot and its volume snapshots. */
export function markVmSnapshotDeleting(draft: Draft, snapshot: VmSnapshot): void {
  for (const { meta } of volumeSnapshotsOf(draft.state, snapshot)) {
    // Read from the draft: aborting one snapshot of an unfinished group aborts the others too.
    const member = draft.get('snapshot', meta.name)!
    if (member.meta.deletionRequestedAt === undefined) {
      abortSnapshot(draft, member, 'the VM snapshot was deleted')
    }
  }

  draft.put('vmSnapshot', snapshot.meta.name, {
    ...snapshot,
    meta: { ...snapshot.meta, deletionRequestedAt: draft.stamp.now },
    status: { ...snapshot.status, phase: 'Deleting', message: '' },
  })
}

/** A stored VM snapshot, with the hardware version, firewall and labels that its clones need. */
export interface VmSnapshotRecord extends VmSnapshot, Pick<VmRecord, 'closed' | 'hardwareVersion'> {
  /** Absent in the snapshots of earlier releases. */
  readonly vmLabels?: Labels
}

/** Creates and deletes VM snapshots. */
import {
  checkScopedName,
  plural,
  type VirtualMachineDisk,
  type VmSnapshot,
  vmDiskSnapshotName,
} from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type StateView, type VmRecord } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { idFor } from '../../common/ids.ts'
import {
  findVm,
  findVolume,
  isRepeatedCreate,
  newMeta,
  refuseConflictingSpec,
} from '../../common/lookup.ts'
import { refuseWhileRead } from '../../storage/snapshot/snapshot.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { snapshotVmDisks } from './disks.ts'
import { findVmSnapshot, markVmSnapshotDeleting, volumeSnapshotsOf } from './status.ts'

/** Takes a VM snapshot. Repeating the request returns the same one. */
export function decideCreateVmSnapshot(
  state: StateView,
  { labels, name, stamp, virtualMachine }: CommandOf<'CreateVmSnapshot'>,
): Decision {
  checkScopedName('VM snapshot', name)
  const vm = findVm(state, virtualMachine)
  const draft = createDraft(state, stamp)

  const existing = state.table('vmSnapshot').get(name)
  if (existing && isRepeatedCreate('VM snapshot', existing, { virtualMachine })) {
    if (existing.status.vmUid !== vm.meta.uid) {
      refuseConflictingSpec('VM snapshot', name, ['it was taken of an earlier VM with this name'])
    }

    return draft.decision({ name, operation: runningCreateOperation(state, existing) })
  }

  function nameOf(disk: VirtualMachineDisk, uid: string): string {
    const { tenant = '' } = findVolume(state, volumeOf(disk)).meta
    return idFor(state, 'snapshot', tenant, vmDiskSnapshotName(name, disk.name, uid))
  }

  // Snapshot each writable disk, and mark these volume snapshots as members of the VM snapshot.
  const { disks, operation } = snapshotVmDisks(draft, vm, nameOf, labels)
  const members = disks.map(({ snapshot }) => draft.get('snapshot', snapshot)!)
  for (const member of members) {
    draft.put('snapshot', member.meta.name, {
      ...member,
      status: { ...member.status, vmSnapshot: name },
    })
  }

  const { hardwareVersion }: VmRecord = vm
  draft.put('vmSnapshot', name, {
    ...(hardwareVersion && { hardwareVersion }),
    vmLabels: vm.meta.labels,
    meta: newMeta(name, labels, stamp, { tenant: vm.meta.tenant ?? '' }),
    spec: { virtualMachine },
    status: {
      phase: 'Pending',
      message: '',
      disks,
      sizeBytes: members.reduce((sum, { status }) => sum + status.sizeBytes, 0),
      vmUid: vm.meta.uid,
      vmSpec: vm.spec,
      ...(vm.status.machineType && { machineType: vm.status.machineType }),
    },
  })

  const message = `${plural(disks.length, 'disk')} of vm/${virtualMachine}`
  draft.event('Normal', 'VmSnapshotCreated', `vm-snapshot/${name}`, message)
  return draft.decision({ name, operation })
}

/**
 * The name of the operation that is still taking the VM snapshot, or "". A single operation covers
 * all disks, and its subject is the snapshot of the first disk.
 */
function runningCreateOperation(state: StateView, { status }: VmSnapshot): string {
  const subject = `snapshot/${status.disks[0]?.snapshot}`
  return state.runningOperation('SnapshotCreate', subject)?.meta.name ?? ''
}

/** Marks a VM snapshot for deletion. Its record stays until its volume snapshots are gone. */
export function decideDeleteVmSnapshot(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteVmSnapshot'>,
): Decision {
  const snapshot = findVmSnapshot(state, name)
  const draft = createDraft(state, stamp)
  if (snapshot.meta.deletionRequestedAt !== undefined) return draft.decision({ name })

  requireNoConflict(state, `vm-snapshot/${name}`, 'delete', 'cannot be deleted')
  for (const member of volumeSnapshotsOf(state, snapshot)) refuseWhileRead(state, member)

  markVmSnapshotDeleting(draft, snapshot)
  draft.event('Normal', 'VmSnapshotDeleting', `vm-snapshot/${name}`, 'deletion requested')
  return draft.decision({ name })
}

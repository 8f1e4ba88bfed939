/** Creates and deletes VM snapshots. */
import {
  checkScopedName,
  plural,
  type VirtualMachineDisk,
  vmDiskSnapshotName,
} from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type StateView, type VmRecord } from '../../../state/index.ts'
import { closedDirections } from '../../common/closed-vms.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { idFor } from '../../common/ids.ts'
import { findVm, findVolume, newMeta, requireUnusedName } from '../../common/lookup.ts'
import { refuseWhileRead } from '../../storage/snapshot/snapshot.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { snapshotVmDisks } from './disks.ts'
import { findVmSnapshot, markVmSnapshotDeleting, volumeSnapshotsOf } from './status.ts'

/** Takes a VM snapshot. */
export function decideCreateVmSnapshot(
  state: StateView,
  { labels, name, stamp, virtualMachine }: CommandOf<'CreateVmSnapshot'>,
): Decision {
  checkScopedName('VM snapshot', name)
  const vm = findVm(state, virtualMachine)
  const draft = createDraft(state, stamp)

  requireUnusedName('VM snapshot', state.table('vmSnapshot').get(name), stamp)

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
  const closed = closedDirections(state, vm)
  draft.put('vmSnapshot', name, {
    ...(hardwareVersion && { hardwareVersion }),
    ...(closed && { closed }),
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

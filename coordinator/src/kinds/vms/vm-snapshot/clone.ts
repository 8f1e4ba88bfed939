/**
 * Clones a VM or a VM snapshot. The new VM and its volumes are written in one transaction, so a
 * refusal leaves nothing behind. If the copy fails later, its operation deletes them again.
 */
import {
  checkScopedName,
  cloneSnapshotName,
  localName,
  type Operation,
  plural,
  subjectName,
  type VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
  type VmSnapshot,
  type VmSnapshotDisk,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import {
  keepWaiting,
  type OperationType,
  type StepResult,
  startOperation,
  waitsOfChild,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView, type VmRecord } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { derivedUid, includeDecision } from '../../common/compose.ts'
import { idFor } from '../../common/ids.ts'
import { findVm, refuseConflictingSpec, refuseStillDeleting } from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import { refuseImageCacheName } from '../../storage/image-copy/index.ts'
import { volumeSubject } from '../../storage/replica/volume-record.ts'
import {
  decideCloneFromHidden,
  decideRestoreSnapshot,
  isCloneComplete,
} from '../../storage/volume/clone.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { MAX_NEW_VOLUMES } from '../vm/admit.ts'
import { finishVmDeletion } from '../vm/delete.ts'
import { createVmFromVolumes } from '../vm/from-volumes.ts'
import { withHardwareVersion } from '../vm/layout.ts'
import { savedSpec, snapshotVmDisks, writableDisks } from './disks.ts'
import { findVmSnapshot, requireUsable, type VmSnapshotRecord } from './status.ts'

type Clone = CommandOf<'CloneVirtualMachine'>

/** Creates the clone. Repeating the request returns the same one. */
export function decideCloneVm(state: StateView, command: Clone): Decision {
  const { labels, name, stamp, start } = command
  checkScopedName('VM', name)
  const source = findSource(state, command)
  const { tenant = '', uid: sourceUid } = source.meta
  const draft = createDraft(state, stamp)
  const subject = `vm/${name}`
  const existing = state.virtualMachines.get(name)
  if (existing) {
    if (existing.meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', name)
    if (existing.status.sourceUid !== sourceUid)
      refuseConflictingSpec('VM', name, [`it is not a clone of "${source.meta.name}"`])
    const operation = state.runningOperation('VirtualMachineClone', subject)?.meta.name ?? ''
    return draft.decision({ name, operation })
  }
  const saved = isSnapshot(source) ? savedSpec(state, source) : source.spec
  const count = writableDisks(saved).length
  if (count > MAX_NEW_VOLUMES)
    refusePrecondition(
      `cannot clone "${source.meta.name}": it has ${count} writable disks, and the limit is ${MAX_NEW_VOLUMES}`,
      'take a VM snapshot, and restore its volume snapshots one by one',
    )
  const disks = isSnapshot(source)
    ? source.status.disks
    : snapshotVmDisks(draft, source, (_, uid) => cloneSnapshotName(sourceUid, uid), {}).disks
  const copies = new Map(disks.map((disk) => [disk.name, copyDisk(draft, command, disk, tenant)]))
  const spec = clonedSpec(saved, copies, start)
  createVmFromVolumes(draft, { name, labels, tenant, spec, ownedVolumes: [...copies.values()] })
  const vm = draft.get('virtualMachine', name)!
  const { machineType } = source.status
  const status = { ...vm.status, sourceUid, ...(machineType && { machineType }) }
  draft.put('virtualMachine', name, withHardwareVersion({ ...vm, status }, source.hardwareVersion))
  const message = `copying ${plural(count, 'disk')} of ${source.meta.name}`
  const operation = startOperation(draft, 'VirtualMachineClone', subject, message)
  return draft.decision({ name, operation })
}

function findSource(state: StateView, command: Clone): VmRecord | VmSnapshotRecord {
  const vm = command.virtualMachine === '' ? undefined : findVm(state, command.virtualMachine)
  if (command.snapshot === '') return vm ?? refuseInvalid('name a VM or a VM snapshot to clone')
  const snapshot = findVmSnapshot(state, command.snapshot)
  requireUsable(state, snapshot, vm)
  return snapshot
}

function isSnapshot(source: VirtualMachine | VmSnapshot): source is VmSnapshot {
  return 'vmSpec' in source.status
}

/** Adds the disk's new volume to the draft, and returns its ID. */
function copyDisk(draft: Draft, clone: Clone, disk: VmSnapshotDisk, tenant: string): string {
  const volume = idFor(draft.state, 'volume', tenant, `${localName(clone.name)}-${disk.name}`)
  refuseImageCacheName(checkScopedName('volume', volume))
  if (draft.get('volume', volume))
    refuseConflictingSpec('volume', volume, [
      'it is not a disk of the clone, which needs another name',
    ])
  const copy = clone.snapshot === '' ? decideCloneFromHidden : decideRestoreSnapshot
  includeDecision(draft, (state) =>
    copy(state, {
      type: 'RestoreSnapshot',
      stamp: { ...draft.stamp, uid: derivedUid(draft.stamp.uid, `volume/${volume}`) },
      snapshot: disk.snapshot,
      volume,
      tenant,
      labels: {},
      sizeBytes: 0,
    }),
  )
  return volume
}

/** Addresses are assigned afresh. The cloud-init identity follows from the new UID and name. */
function clonedSpec(
  { deletionProtection: _, ...spec }: VirtualMachineSpec,
  copies: ReadonlyMap<string, string>,
  start: boolean,
): VirtualMachineSpec {
  const disks = spec.disks.map(
    (disk): VirtualMachineDisk => ({
      ...disk,
      source: { type: 'Volume', volume: copies.get(disk.name) ?? volumeOf(disk) },
    }),
  )
  const interfaces = spec.interfaces.map((one) => ({ ...one, macAddress: '', ipAddresses: [] }))
  return { ...spec, disks, interfaces, runPolicy: start ? 'Always' : 'Halted' }
}

/** The state machine of a clone. Each volume has an operation of its own that copies the data. */
export const vmClone: OperationType<VirtualMachine, 'Copying'> = {
  kind: 'VirtualMachineClone',
  find: (draft, operation) => draft.get('virtualMachine', subjectName(operation)),
  put: (draft, vm) => draft.put('virtualMachine', vm.meta.name, vm),
  stageOf: () => 'Copying',
  stages: { Copying: { Succeeded: finish, Failed: failWithoutSource, Cancelled: cancel } },
  claims: () => [],
  waitingFor: (state, vm) =>
    volumesOf(state, vm).flatMap((volume) => waitsOfChild(copyOperation(state, volume))),
  onNodeLost: { Copying: keepWaiting },
  percentOf(vm, state) {
    const volumes = volumesOf(state, vm)
    return Math.floor((100 * volumes.filter(isCloneComplete).length) / volumes.length)
  },
  whyNotCancellable: ({ meta }) => `VM "${meta.name}" may already be running; delete it instead`,
}

function volumesOf(state: StateView, { spec }: VirtualMachine): Volume[] {
  return writableDisks(spec).flatMap((disk) => state.volumes.get(volumeOf(disk)) ?? [])
}

/** The volumes whose own operation still runs. */
function unfinished(state: StateView, vm: VirtualMachine): Volume[] {
  return volumesOf(state, vm).filter((volume) => copyOperation(state, volume))
}

function copyOperation(state: StateView, volume: Volume): Operation | undefined {
  const subject = volumeSubject(volume)
  return (
    state.runningOperation('VolumeClone', subject) ??
    state.runningOperation('SnapshotRestore', subject)
  )
}

/** Whether a disk has no usable replica yet, so that no guest can have written anything. */
function cannotHaveRun(state: StateView, vm: VirtualMachine): boolean {
  const isEmpty = ({ status }: Volume): boolean =>
    !status.initialized &&
    status.replicas.every((one) => one.role !== 'Diskful' || !wasProvisioned(one))
  return vm.status.startedAt === undefined && unfinished(state, vm).some(isEmpty)
}

function finish({ state }: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  if (unfinished(state, vm).length > 0) return undefined
  return [vm, `copied ${plural(volumesOf(state, vm).length, 'disk')}`]
}

function failWithoutSource(draft: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  const isLost = (volume: Volume): boolean => {
    const source = draft.get('snapshot', volume.spec.sourceSnapshot)
    return !isCloneComplete(volume) && (!source || source.status.phase === 'Deleting')
  }
  if (!unfinished(draft.state, vm).some(isLost) || !cancel(draft, vm)) return undefined
  return [vm, 'the snapshot for the clone failed or was lost, so the clone was deleted']
}

function cancel(draft: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  if (!cannotHaveRun(draft.state, vm)) return undefined
  finishVmDeletion(draft, vm)
  return [vm]
}

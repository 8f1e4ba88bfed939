/** Validates the requests to reinstall, rescue and unrescue a VM, and starts their operations. */
import {
  type Image,
  sameData,
  type VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineRescue,
  type Volume,
} from '@keelson/shared/model'
import { requireNoConflict, startOperation } from '../../../operations/index.ts'
import {
  type BootChange,
  createDraft,
  type Draft,
  engineOf,
  type Reinstall,
  type Rescue,
  type StateView,
  type VmRecord,
  type VolumeIdentity,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { stateAfter } from '../../common/compose.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import { findVm, findVolume, refuseStillDeleting } from '../../common/lookup.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import { labelRequest, operationOfRequest, SUBJECT_LABEL } from '../../common/request-id.ts'
import { refuseField } from '../../common/rules.ts'
import { requireStartable } from '../../common/vm-holds.ts'
import { isFromReplacedImage, requireImage } from '../../storage/image-copy/index.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { findBootDisk, refuseDataDiskAsBootDisk } from '../vm/boot-role.ts'
import { updateKeepingNode } from '../vm/interruption.ts'
import { LIBVIRT } from '../vm/libvirt.ts'
import { refuseVm } from '../vm/place.ts'
import { reinstallCloudInit, rescueCloudInit } from './cloud-init.ts'
import { dryRunDiskSwitch } from './switch.ts'
import { createBootVolume, createRescueVolume, requireDeletable } from './volumes.ts'

const IMAGE_LABEL = 'keelson.io/image-uid'

/** Starts to replace a VM's boot volume with a new volume that is created from an image. */
export function decideReinstall(
  state: StateView,
  command: CommandOf<'ReinstallVirtualMachine'>,
): Decision {
  const { graceSeconds, keepVolume, name, requestId, stamp } = command
  const vm = findVm(state, name)
  const draft = createDraft(state, stamp)

  const retriedOperation = retriedReinstall(state, command)
  if (retriedOperation) return draft.decision({ name, operation: retriedOperation })

  requireChangeable(draft, vm, 'cannot be reinstalled', graceSeconds)
  refuseInRescue(vm)

  const image = findImage(state, command.image)
  refuseDataDiskAsBootDisk(state, vm)

  const disk = bootDiskOf(vm)
  const oldVolume = findVolume(state, volumeOf(disk))

  // The old volume is deleted only if it was created with the VM, and is not marked to be kept.
  const keepsOldVolume = keepVolume || disk.source.type === 'Volume' || disk.source.newVolume.keep
  if (!keepsOldVolume) requireDeletable(state, vm, oldVolume)

  const cloudInit = reinstallCloudInit(state, vm, image, command)
  const volume = createBootVolume(draft, vm, disk.name, oldVolume, image)
  const goal: Reinstall = {
    type: 'Reinstall',
    image: command.image,
    volume: identityOf(volume),
    oldVolume: identityOf(oldVolume),
    keepsOldVolume,
    ...(cloudInit && { cloudInit }),
  }

  const operation = startBootChange(draft, vm, goal, graceSeconds)

  // Label the operation, so that a retry of this request can be recognized.
  labelRequest(draft, operation, requestId, {
    [IMAGE_LABEL]: image.meta.uid,
    [SUBJECT_LABEL]: vm.meta.uid,
  })

  return draft.decision({
    name,
    operation,
    // The old volume is going to be deleted, so the quota need not have space for both volumes.
    temporaryVolume: keepsOldVolume ? undefined : oldVolume,
  })
}

/** Starts to boot a rescue system. Repeating the request changes nothing. */
export function decideRescue(
  state: StateView,
  command: CommandOf<'RescueVirtualMachine'>,
): Decision {
  const { graceSeconds, name, stamp } = command
  const vm: VmRecord = findVm(state, name)
  const draft = createDraft(state, stamp)
  const image = findImage(state, command.image)
  const cloudInit = rescueCloudInit(state, vm, image, command)

  const current = intendedRescue(vm)
  const isRepeated =
    current?.image === command.image &&
    sameData(current.cloudInit, cloudInit) &&
    !isFromReplacedImage(state, state.volumes.get(current.volume))
  if (isRepeated) {
    return draft.decision({ name, operation: runningRescueOperation(state, name) })
  }

  requireChangeable(draft, vm, 'cannot be rescued', graceSeconds)
  refuseInRescue(vm)

  const bootVolume = findVolume(state, volumeOf(bootDiskOf(vm)))
  if (bootVolume.spec.image === command.image) {
    refuseVm(
      name,
      `was installed from image "${command.image}", so that cannot be its rescue image`,
      'both disks would have the same file system UUIDs, and the kernel could mount the wrong one',
      'use the image of another distribution',
    )
  }

  requireStartable(state, vm, 'cannot be rescued')

  const volume = createRescueVolume(draft, vm, bootVolume, image)
  const goal: Rescue = {
    type: 'Rescue',
    image: command.image,
    volume: identityOf(volume),
    cloudInit,
  }

  return draft.decision({
    name,
    operation: startBootChange(draft, vm, goal, graceSeconds),
    // The rescue volume may exceed the tenant's quota, because it is deleted again.
    temporaryVolume: volume,
  })
}

/** Starts to leave rescue mode. Changes nothing unless the VM is in or entering rescue mode. */
export function decideUnrescue(
  state: StateView,
  { graceSeconds, name, stamp }: CommandOf<'UnrescueVirtualMachine'>,
): Decision {
  const vm = findVm(state, name)
  const draft = createDraft(state, stamp)

  // The VM is not in rescue mode, or is already leaving it. Return that operation, if any.
  if (!intendedRescue(vm)) {
    return draft.decision({ name, operation: runningRescueOperation(state, name) })
  }

  requireChangeable(draft, vm, 'cannot leave rescue mode', graceSeconds)
  return draft.decision({
    name,
    operation: startBootChange(draft, vm, { type: 'Unrescue' }, graceSeconds),
  })
}

/** Records the boot change on the VM, validates it in a dry run, and returns the new operation. */
function startBootChange(
  draft: Draft,
  vm: VirtualMachine,
  goal: BootChange['goal'],
  graceSeconds: number | undefined,
): string {
  const { name } = vm.meta
  const bootChange: BootChange = { goal, ...(graceSeconds !== undefined && { graceSeconds }) }
  const updatedVm: VmRecord = { ...vm, bootChange }
  draft.put('virtualMachine', name, updatedVm)

  dryRunDiskSwitch(stateAfter(draft), draft.stamp, updatedVm)

  const kind = goal.type === 'Reinstall' ? 'VirtualMachineReinstall' : 'VirtualMachineRescue'
  const message =
    goal.type === 'Unrescue'
      ? 'leaving rescue mode'
      : `writing image ${goal.image} to volume ${goal.volume.name}`

  draft.event('Normal', kind, `vm/${name}`, message)
  return startOperation(draft, kind, `vm/${name}`, message)
}

/**
 * The operation that an earlier request with the same ID started, if any. Throws if that request
 * was not a reinstall from the same image.
 */
function retriedReinstall(
  state: StateView,
  { image, name, requestId }: CommandOf<'ReinstallVirtualMachine'>,
): string | undefined {
  const meta = operationOfRequest(state, `vm/${name}`, requestId)?.meta
  if (!meta) return undefined

  const originalImageUid = meta.labels[IMAGE_LABEL]

  // A retry is still valid if the image has been deleted since the first request.
  const requestedImageUid = state.table('image').get(image)?.meta.uid ?? originalImageUid
  if (originalImageUid === undefined || originalImageUid !== requestedImageUid) {
    refuseInvalid(`request_id: "${requestId}" was used for another request; choose a new one`)
  }

  return meta.name
}

/** The rescue system that the VM will have after its pending boot change, if any. */
function intendedRescue({
  bootChange,
  status,
}: VmRecord): Pick<VirtualMachineRescue, 'image' | 'cloudInit' | 'volume'> | undefined {
  if (!bootChange) return status.rescue

  const { goal } = bootChange
  return goal.type === 'Rescue' ? { ...goal, volume: goal.volume.name } : undefined
}

/** The name of the VM's running rescue or unrescue operation, or "" if there is none. */
function runningRescueOperation(state: StateView, name: string): string {
  return state.runningOperation('VirtualMachineRescue', `vm/${name}`)?.meta.name ?? ''
}

/** Throws unless the VM's boot disk can be changed now. `problem` goes into the error message. */
function requireChangeable(
  { stamp, state }: Draft,
  vm: VmRecord,
  problem: string,
  graceSeconds: number | undefined,
): void {
  const { meta, status } = vm
  const { name } = meta
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', name)

  refuseKubernetesOwned('VM', meta, stamp, 'edit')
  if (engineOf(state, vm) !== LIBVIRT) refuseVm(name, `${problem}: libvirt does not run it`)
  if (status.phase === 'Unknown') refuseVm(name, `${problem}: its node is offline`)

  // Like a rollback, this halts the VM and swaps its disks, so it has the same conflicts.
  requireNoConflict(state, `vm/${name}`, 'rollback', problem)

  // No running operation may prevent starting the VM from a volume, opening it or updating it.
  for (const { volume } of status.disks) {
    for (const intent of ['start-vm', 'open', 'update'] as const) {
      requireNoConflict(state, `volume/${volume}`, intent, `cannot be used by VM "${name}"`)
    }
  }

  // Tries the shutdown on a throwaway draft, so that its errors fail the request up front.
  updateKeepingNode(createDraft(state, stamp), name, { runPolicy: 'Halted', graceSeconds })
}

function refuseInRescue({ meta: { name }, status }: VirtualMachine): void {
  if (status.rescue) {
    refuseVm(name, 'is in rescue mode', `leave it first: keelson vm rescue disable ${name}`)
  }
}

/** Returns the image, which must be Ready. Any size is accepted: the new volume is sized to fit. */
function findImage(state: StateView, name: string): Image {
  if (name === '') refuseField('image', 'is missing')
  return requireImage(state, name, Number.POSITIVE_INFINITY)
}

function bootDiskOf(vm: VirtualMachine): VirtualMachineDisk {
  return findBootDisk(vm) ?? refuseVm(vm.meta.name, 'has no writable disk')
}

function identityOf({ meta: { name, uid } }: Volume): VolumeIdentity {
  return { name, uid }
}

/** Tracks which disk of a VM is its boot disk, and guards that disk against updates. */
import type { VirtualMachine, VirtualMachineDisk } from '@keelson/shared/model'
import type { StateView, VmRecord } from '../../../state/index.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { detachedDisksOf, rememberDetachedDisks } from './detached-disks.ts'
import { isActiveOnNode } from './phase.ts'
import { refuseVm } from './place.ts'

/** `promotedVolume` is a data disk's, which comes first only because the boot disk has left. */
type VmWithBootRole = VmRecord & { readonly promotedVolume?: string }

/** The disks that could hold a system, in boot order. */
function systemCandidates({ spec }: VirtualMachine): readonly VirtualMachineDisk[] {
  return spec.disks.filter(({ bus, readOnly }) => !readOnly && bus !== 'Firmware')
}

/** The VM's first writable disk, not counting the firmware disk. */
export function findBootDisk(vm: VirtualMachine): VirtualMachineDisk | undefined {
  return systemCandidates(vm)[0]
}

function bootVolumeOf(vm: VirtualMachine): string | undefined {
  const disk = findBootDisk(vm)
  return disk && volumeOf(disk)
}

/** Raises FAILED_PRECONDITION if an update takes the boot or firmware disk from a running guest. */
export function refuseUnpluggingSystemDisks(before: VirtualMachine, after: VirtualMachine): void {
  // KubeVirt applies a changed spec only at the next start.
  if (!isActiveOnNode(before) || before.meta.kubernetes) return

  const { name } = before.meta
  const remaining = after.spec.disks.map(volumeOf)
  const roles = {
    boot: findBootDisk(before),
    firmware: before.spec.disks.find(({ bus }) => bus === 'Firmware'),
  }

  for (const [role, disk] of Object.entries(roles)) {
    if (!disk || remaining.includes(volumeOf(disk))) continue

    refuseVm(
      name,
      `is running, and "${disk.name}" is its ${role} disk`,
      `stop it first: keelson vm stop ${name}`,
      'or unplug the disk with --force, which can crash the guest',
    )
  }
}

/** Says so if an update changes the disk that the VM boots from. */
export function bootChangeWarnings(before: VirtualMachine, after: VirtualMachine): string[] {
  const [old, next] = [findBootDisk(before), findBootDisk(after)]
  if (!old || bootVolumeOf(before) === bootVolumeOf(after)) return []

  const describe = (disk: VirtualMachineDisk) => `"${disk.name}" (volume "${volumeOf(disk)}")`
  return next
    ? [`the boot disk changes from ${describe(old)} to ${describe(next)}`]
    : [`the VM has no boot disk without ${describe(old)}`]
}

/** Records the disks that an update has removed, and whether a data disk now comes first. */
export function recordDiskChanges(
  state: StateView,
  before: VmWithBootRole,
  after: VmWithBootRole,
): VmWithBootRole {
  const [old, next] = [bootVolumeOf(before), bootVolumeOf(after)]
  const realBootVolume = old === before.promotedVolume ? undefined : old
  const remembering: VmWithBootRole = rememberDetachedDisks(state, before, after, realBootVolume)
  if (old === next) return remembering

  // A disk that the user puts ahead of the boot disk is a choice, and so is a disk that is new.
  const isReordered = systemCandidates(after).some((disk) => volumeOf(disk) === old)
  const dataDisks = [
    ...before.spec.disks,
    ...detachedDisksOf(state, before).flatMap(({ disk, wasBootDisk }) => (wasBootDisk ? [] : disk)),
  ]

  const isReturning = before.spec.disks.every((disk) => volumeOf(disk) !== next)
  const isPromoted = (isReturning || !isReordered) && dataDisks.map(volumeOf).includes(next ?? '')
  const { promotedVolume: _, ...vm } = remembering
  return next && isPromoted ? { ...vm, promotedVolume: next } : vm
}

/**
 * Raises FAILED_PRECONDITION if the VM's first disk may be a data disk: it was not created from an
 * image, and either has moved up when the boot disk left, or precedes a disk that was.
 */
export function refuseDataDiskAsBootDisk(state: StateView, vm: VmWithBootRole): void {
  const isFromImage = (disk: VirtualMachineDisk): boolean =>
    state.volumes.get(volumeOf(disk))?.spec.image !== undefined

  const [first, ...others] = systemCandidates(vm)
  if (!first || isFromImage(first)) return

  const { name } = vm.meta
  const system = others.find(isFromImage)
  if (!system && volumeOf(first) !== vm.promotedVolume) return

  refuseVm(
    name,
    `cannot be reinstalled: its first disk, "${first.name}", may be a data disk`,
    system
      ? `disk "${system.name}" was created from an image; put it first in the spec, or detach it`
      : `its boot disk was removed; attach it again with keelson vm update ${name} --volume VOLUME, or put a new disk first in the spec`,
  )
}

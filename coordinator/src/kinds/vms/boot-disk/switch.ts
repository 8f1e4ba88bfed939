/** Changes the disks of a halted VM at the end of a reinstall, rescue or unrescue. */
import { flatName, type VirtualMachineDisk } from '@keelson/shared/model'
import {
  createDraft,
  type Draft,
  type PowerState,
  type Reinstall,
  type Rescue,
  type Stamp,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { resumeVm } from '../vm/interruption.ts'
import { isOff, powerStateOf } from '../vm/phase.ts'
import { diskStatuses } from '../vm/volumes.ts'
import { powerAfterStart, powerAfterStop, withoutBootChange } from './power.ts'
import { discardVolume, whyOldVolumeIsKept } from './volumes.ts'

/** The operation's final message, and the power state that the VM should get. */
export interface DiskSwitchResult {
  readonly message: string
  readonly power: PowerState
}

/**
 * Carries out the pending reinstall, rescue or unrescue (`bootChange`) of a halted VM, and writes
 * the VM with its new disks to the draft. The VM stays halted. Returns the operation's final
 * message, and the power state that the caller should give the VM.
 */
export function switchDisks(draft: Draft, changing: VmRecord): DiskSwitchResult {
  const { goal, halted } = changing.bootChange!
  const vm = withoutBootChange(changing)
  const previousPower = halted!.before

  if (goal.type === 'Reinstall') {
    return { message: replaceBootDisk(draft, vm, goal), power: previousPower }
  }

  return goal.type === 'Rescue'
    ? addRescueDisk(draft, vm, goal, previousPower)
    : removeRescueDisk(draft, vm, previousPower)
}

/**
 * Tries the VM's pending reinstall or rescue on a throwaway draft, even while the VM runs. Raises
 * if the VM could not start with the new boot disk.
 */
export function dryRunDiskSwitch(state: StateView, stamp: Stamp, vm: VmRecord): void {
  const change = vm.bootChange!
  // Leaving rescue mode must always be possible.
  if (change.goal.type === 'Unrescue') return

  // Pretend that the VM has already stopped: it is halted, and no engine reports a guest.
  const { engine: _, ...status } = vm.status
  const halted = change.halted ?? { at: stamp.now, before: powerStateOf(vm) }
  const trial = createDraft(state, stamp)
  const { power } = switchDisks(trial, {
    ...vm,
    spec: { ...vm.spec, runPolicy: 'Halted' },
    status,
    bootChange: { ...change, halted },
  })

  resumeVm(trial, vm.meta.name, power)
}

/**
 * Completes a reinstall: points the VM's boot disk at the new volume, which inherits the old
 * volume's device address and settings. Deletes the old volume unless it must be kept. Returns the
 * operation's final message.
 */
function replaceBootDisk(draft: Draft, vm: VmRecord, goal: Reinstall): string {
  const { cloudInit, image, oldVolume, volume } = goal
  const { deviceAddresses, meta, spec, status } = vm
  const oldDisk = spec.disks.find((disk) => volumeOf(disk) === oldVolume.name)!
  const disks = spec.disks.map((disk) => (disk === oldDisk ? withNewVolume(disk, goal) : disk))

  putVm(draft, {
    ...vm,
    meta: { ...meta, generation: meta.generation + 1 },
    spec: { ...spec, disks, ...(cloudInit && { cloudInit }) },
    status: { ...status, reinstalls: (status.reinstalls ?? 0) + 1 },
    ...(deviceAddresses && {
      deviceAddresses: {
        pciBuses: withInheritedAddress(deviceAddresses.pciBuses, goal),
        diskTargets: withInheritedAddress(deviceAddresses.diskTargets, goal),
      },
    }),
  })
  inheritSettings(draft, oldVolume.name, volume.name)

  const oldVolumeResult = whyOldVolumeIsKept(draft.state, vm, goal)
    ? `kept volume ${oldVolume.name}`
    : discardVolume(draft, oldVolume.name)

  return `reinstalled from image ${image}; ${oldVolumeResult}`
}

/** The boot disk's entry in the VM spec, changed to use the volume that the reinstall created. */
function withNewVolume(old: VirtualMachineDisk, goal: Reinstall): VirtualMachineDisk {
  // Drop a custom sector size, because images are partitioned for 512-byte sectors.
  const { sectorSizeBytes: _, ...disk } = old
  const { source } = disk
  const { name } = goal.volume
  if (source.type === 'Volume') return { ...disk, source: { type: 'Volume', volume: name } }

  const spec = { ...source.newVolume.spec, image: goal.image }
  return { ...disk, source: { ...source, newVolume: { ...source.newVolume, name, spec } } }
}

/** Gives the new boot disk the old address, or the guest would find it after the data disks. */
function withInheritedAddress<T>(
  addresses: Readonly<Record<string, T>>,
  { oldVolume, volume }: Reinstall,
): Record<string, T> {
  const { [`disk/${flatName(oldVolume.name)}`]: address, ...others } = addresses
  return address === undefined ? others : { ...others, [`disk/${flatName(volume.name)}`]: address }
}

/**
 * Copies the placement rules, deletion protection and labels of the old boot volume (`from`) to its
 * replacement (`to`). The labels matter because schedules and affinity rules select volumes by
 * label.
 */
function inheritSettings(draft: Draft, from: string, to: string): void {
  const oldVolume = draft.get('volume', from)!
  const newVolume = draft.get('volume', to)!
  const { deletionProtection, rules } = oldVolume.spec

  draft.put('volume', to, {
    ...newVolume,
    meta: { ...newVolume.meta, labels: oldVolume.meta.labels },
    spec: {
      ...newVolume.spec,
      ...(rules && { rules }),
      ...(deletionProtection && { deletionProtection }),
    },
  })

  // If the old volume is kept, it shares nodes with its replacement, which would violate any
  // anti-affinity between the two. So the old volume loses its affinities and groups.
  if (rules) {
    const withoutAffinities = { ...rules, affinities: [], groups: [] }
    draft.put('volume', from, {
      ...oldVolume,
      spec: { ...oldVolume.spec, rules: withoutAffinities },
    })
  }
}

/**
 * Puts the VM into rescue mode. The returned power state starts the VM even if it was stopped;
 * `wasStopped` records that it has to stop again when it leaves rescue mode.
 */
function addRescueDisk(
  draft: Draft,
  vm: VmRecord,
  { cloudInit, image, volume }: Rescue,
  previousPower: PowerState,
): DiskSwitchResult {
  const rescue = {
    image,
    volume: volume.name,
    instanceId: volume.uid,
    cloudInit,
    wasStopped: isOff(previousPower),
  }

  putVm(draft, { ...vm, status: { ...vm.status, rescue } })
  return {
    message: `entered rescue mode with image ${image}`,
    power: powerAfterStart(previousPower),
  }
}

/**
 * Takes the VM out of rescue mode, and deletes the rescue volume. The returned power state stops
 * the VM if it was stopped before the rescue.
 */
function removeRescueDisk(draft: Draft, vm: VmRecord, previousPower: PowerState): DiskSwitchResult {
  const { rescue, ...status } = vm.status
  const { volume, wasStopped } = rescue!
  putVm(draft, { ...vm, status })
  return {
    message: `left rescue mode; ${discardVolume(draft, volume)}`,
    power: wasStopped ? powerAfterStop(previousPower) : previousPower,
  }
}

/** Writes the VM to the draft, with `status.disks` rebuilt from its spec and its rescue disk. */
function putVm(draft: Draft, vm: VmRecord): void {
  const status = { ...vm.status, disks: diskStatuses(vm.spec, vm.status) }
  draft.put('virtualMachine', vm.meta.name, { ...vm, status })
}

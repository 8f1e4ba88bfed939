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

/** Writes the VM with its new disks to the draft, still halted and without its `bootChange`. */
export function switchDisks(draft: Draft, changing: VmRecord): DiskSwitchResult {
  const { goal, halted } = changing.bootChange!
  const vm = withoutBootChange(changing)
  const { before } = halted!

  if (goal.type === 'Reinstall') return { message: replaceBootDisk(draft, vm, goal), power: before }
  return goal.type === 'Rescue'
    ? addRescueDisk(draft, vm, goal, before)
    : removeRescueDisk(draft, vm, before)
}

/** Dry-runs the switch, even while the VM runs. Raises if the VM could not start afterward. */
export function dryRunDiskSwitch(state: StateView, stamp: Stamp, vm: VmRecord): void {
  const change = vm.bootChange!
  // Leaving rescue mode must always be possible.
  if (change.goal.type === 'Unrescue') return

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

function replaceBootDisk(draft: Draft, vm: VmRecord, goal: Reinstall): string {
  const { cloudInit, image, oldVolume, volume } = goal
  const { deviceAddresses, meta, spec, status } = vm
  const old = spec.disks.find((disk) => volumeOf(disk) === oldVolume.name)!
  const disks = spec.disks.map((disk) => (disk === old ? withNewVolume(disk, goal) : disk))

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

function withNewVolume(old: VirtualMachineDisk, goal: Reinstall): VirtualMachineDisk {
  // Images are partitioned for 512-byte sectors.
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

/** Copies rules, deletion protection and labels, by which schedules and affinities select. */
function inheritSettings(draft: Draft, from: string, to: string): void {
  const old = draft.get('volume', from)!
  const volume = draft.get('volume', to)!
  const { deletionProtection, rules } = old.spec

  draft.put('volume', to, {
    ...volume,
    meta: { ...volume.meta, labels: old.meta.labels },
    spec: {
      ...volume.spec,
      ...(rules && { rules }),
      ...(deletionProtection && { deletionProtection }),
    },
  })

  // A kept old volume shares nodes with its replacement, so it must leave its affinity rules.
  if (rules) {
    const withoutAffinities = { ...rules, affinities: [], groups: [] }
    draft.put('volume', from, { ...old, spec: { ...old.spec, rules: withoutAffinities } })
  }
}

function addRescueDisk(
  draft: Draft,
  vm: VmRecord,
  { cloudInit, image, volume }: Rescue,
  before: PowerState,
): DiskSwitchResult {
  const rescue = {
    image,
    volume: volume.name,
    instanceId: volume.uid,
    cloudInit,
    wasStopped: isOff(before),
  }

  putVm(draft, { ...vm, status: { ...vm.status, rescue } })
  return { message: `entered rescue mode with image ${image}`, power: powerAfterStart(before) }
}

function removeRescueDisk(draft: Draft, vm: VmRecord, before: PowerState): DiskSwitchResult {
  const { rescue, ...status } = vm.status
  const { volume, wasStopped } = rescue!
  putVm(draft, { ...vm, status })
  return {
    message: `left rescue mode; ${discardVolume(draft, volume)}`,
    power: wasStopped ? powerAfterStop(before) : before,
  }
}

function putVm(draft: Draft, vm: VmRecord): void {
  const status = { ...vm.status, disks: diskStatuses(vm.spec, vm.status) }
  draft.put('virtualMachine', vm.meta.name, { ...vm, status })
}

/**
 * Decodes and validates a VM's spec from the node's desired state, and separates its cloud-init and
 * firmware disks from the others for the planners.
 */
import { errorChain } from '@keelson/shared/errors'
import type { DesiredItem } from '@keelson/shared/model'
import {
  decodeItem,
  type ItemSpec,
  type MigrationOrder,
  type VmDiskSpec,
} from '@keelson/shared/node-items'
import type { SeedFiles } from './cloud-init/index.ts'

/** The bus through which a disk is attached to the guest. */
export type DiskBus = Exclude<VmDiskSpec['bus'], 'Firmware'>

/** A disk on a volume. */
export interface DiskSpec extends Omit<VmDiskSpec, 'bus' | 'files'> {
  readonly bus: DiskBus
  /** The cloud-init disk belongs to the boot disk, because the first boot needs both. */
  readonly seed?: Seed
}

/** A cloud-init disk, which the node builds itself. */
export interface Seed {
  readonly name: string
  readonly files: SeedFiles
}

/** A VM's desired configuration. */
export interface VmSpec extends Omit<ItemSpec<'machine'>, 'disks'> {
  /** In boot order. */
  readonly disks: readonly DiskSpec[]
  /** The volume for the TPM state and UEFI variables; absent keeps them on this node. */
  readonly firmwareVolume?: string | undefined
}

/** A valid VM item. */
export interface ValidVm {
  /** Undefined if the VM is to be removed. */
  readonly spec: VmSpec | undefined
  readonly order?: MigrationOrder | undefined
  /** The VM is being removed from all nodes, so no other node can be running it. */
  readonly isDeleted?: boolean | undefined
  /** Limits the grace period of a VM that is being removed. */
  readonly maxStopSeconds?: number | undefined
  readonly removalId?: number | undefined
  readonly refusal?: undefined
}

/** A decoded VM item, or why it is invalid. An invalid VM is left as it is. */
export type DesiredVm = ValidVm | { readonly refusal: string }

/** The spec of a desired VM; undefined if the VM is to be removed, or was refused as invalid. */
export function specOf(desired: DesiredVm | undefined): VmSpec | undefined {
  return desired?.refusal === undefined ? desired?.spec : undefined
}

/** The UID is the domain's name in libvirt, and the guest's hardware UUID. */
const UID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/

/**
 * Decodes a VM from the node's desired state. Never throws, and has three kinds of result.
 *
 * A VM that should exist has a `spec` and, during a live migration, this node's instructions for it
 * (`order`). A VM to remove has no `spec`. An invalid VM has only the reason (`refusal`).
 */
export function readDesiredVm({ intent, spec, uid }: DesiredItem): DesiredVm {
  if (!UID.test(uid)) return { refusal: `VM refused: its uid ${JSON.stringify(uid)} is not a UUID` }

  try {
    if (intent === 'Absent') return { spec: undefined, ...decodeItem('machine', 'removal', spec) }

    const { move, ...vm } = readVmSpec(spec)
    return { spec: vm, order: move }
  } catch (error) {
    return { refusal: errorChain(error) }
  }
}

/** Decodes the spec of an item. Throws INVALID_ARGUMENT that names the invalid field. */
export function readVmSpec(spec: object): VmSpec {
  const vm = decodeItem('machine', 'spec', spec)
  const firmwareVolume = vm.disks.find(({ bus }) => bus === 'Firmware')?.volume
  return { ...vm, firmwareVolume, disks: guestDisks(vm.disks) }
}

/**
 * Returns the disks that the guest sees and that are backed by volumes, which excludes the firmware
 * volume. The cloud-init disk, which has `files`, is attached to the first disk as its `seed`.
 */
function guestDisks(disks: readonly VmDiskSpec[]): readonly DiskSpec[] {
  const seeds = disks.flatMap(({ files, volume }) => (files ? { name: volume, files } : []))
  return disks
    .flatMap(({ bus, files, ...disk }) => (files || bus === 'Firmware' ? [] : { ...disk, bus }))
    .map((disk, index) => ({
      ...disk,
      ...(index === 0 && seeds[0] && { seed: seeds[0] }),
    }))
}

/** The names of all volumes that the VM needs, including its firmware volume. */
export function volumesOf({ disks, firmwareVolume }: VmSpec): readonly string[] {
  return [...disks.map(({ volume }) => volume), ...(firmwareVolume ? [firmwareVolume] : [])]
}

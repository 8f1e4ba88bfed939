/** Remembers the disks that leave a VM, so that each is the same disk when its volume returns. */
import { localName, type VirtualMachineDisk, type VirtualMachineSpec } from '@keelson/shared/model'
import type { StateView, VmRecord } from '../../../state/index.ts'
import { volumeOf } from '../../storage/volume/writers.ts'

/** A disk as it was in the spec. */
export interface DetachedDisk {
  readonly disk: VirtualMachineDisk
  /** Another volume of the same name is not this disk. */
  readonly volumeUid: string
  /** The names of the disks before it, including detached ones. */
  readonly after: readonly string[]
  readonly wasBootDisk: boolean
}

/** A VM with its detached disks, the most recent last. */
export type VmWithDetachedDisks = VmRecord & { readonly detachedDisks?: readonly DetachedDisk[] }

const MAX_REMEMBERED = 16

/** The detached disks whose volumes still exist, and are not in the VM again. */
export function detachedDisksOf(
  state: StateView,
  vm: VmWithDetachedDisks,
): readonly DetachedDisk[] {
  const attached = vm.spec.disks.map(volumeOf)
  return (vm.detachedDisks ?? []).filter(({ disk, volumeUid }) => {
    const volume = volumeOf(disk)
    return !attached.includes(volume) && state.volumes.get(volume)?.meta.uid === volumeUid
  })
}

/** The VM with its detached disks appended, for comparing a request with every disk that it had. */
export function withKnownDisks(state: StateView, vm: VmRecord): VmRecord {
  const detached = detachedDisksOf(state, vm).map(({ disk }) => disk)
  return { ...vm, spec: { ...vm.spec, disks: [...vm.spec.disks, ...detached.toReversed()] } }
}

/** Records the disks that an update has removed. `bootVolume` is that of the VM `before` it. */
export function rememberDetachedDisks(
  state: StateView,
  before: VmRecord,
  after: VmWithDetachedDisks,
  bootVolume: string | undefined,
): VmWithDetachedDisks {
  const earlier = detachedDisksOf(state, before)
  const order = earlier
    .reduceRight((disks, one) => inFormerPosition(disks, one.disk, one.after), before.spec.disks)
    .map(({ name }) => name)

  const candidates = before.spec.disks.map((disk): DetachedDisk => {
    const volume = volumeOf(disk)
    return {
      disk,
      volumeUid: state.volumes.get(volume)?.meta.uid ?? '',
      after: order.slice(0, order.lastIndexOf(disk.name)),
      wasBootDisk: volume === bootVolume,
    }
  })

  const { detachedDisks: _, ...vm } = after
  const detached = detachedDisksOf(state, { ...vm, detachedDisks: [...earlier, ...candidates] })
  return detached.length > 0 ? { ...vm, detachedDisks: detached.slice(-MAX_REMEMBERED) } : vm
}

/**
 * Gives each returning disk what the request leaves open. A disk that is merely named after its
 * volume gets back its name, position and ownership. A request that chooses a name, as a manifest
 * does, states those itself. `omitsBus` has an entry for each disk of the spec.
 */
export function withReturningDisks(
  state: StateView,
  vm: VmRecord,
  spec: VirtualMachineSpec,
  omitsBus: readonly boolean[],
): VirtualMachineSpec {
  const detached = detachedDisksOf(state, vm)
  let { disks } = spec

  for (const [index, requested] of spec.disks.entries()) {
    const volume = volumeOf(requested)
    const former = detached.find(({ disk }) =>
      volume ? volumeOf(disk) === volume : disk.name === requested.name,
    )

    // With another access mode it has another purpose, and on SATA it would be another device.
    if (!former || former.disk.readOnly !== requested.readOnly) continue

    const { bus, name, source } = former.disk
    const disk = omitsBus[index] ? { ...requested, bus } : requested
    const others = disks.filter((other) => other !== requested)
    const isUnnamed = requested.source.type === 'Volume' && requested.name === localName(volume)
    disks =
      isUnnamed && others.every((other) => other.name !== name)
        ? inFormerPosition(others, { ...disk, name, source }, former.after)
        : disks.map((other) => (other === requested ? disk : other))
  }

  return { ...spec, disks }
}

function inFormerPosition(
  disks: readonly VirtualMachineDisk[],
  disk: VirtualMachineDisk,
  after: readonly string[],
): readonly VirtualMachineDisk[] {
  const index = disks.findLastIndex((other) => after.includes(other.name)) + 1
  return disks.toSpliced(index, 0, disk)
}

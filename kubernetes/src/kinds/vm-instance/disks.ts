/** Resolves the disks of a VMInstance: existing volumes, and those to create with the VM. */
import type { ClaimLookup } from '../persistent-volume/index.ts'
import {
  buildVolumeRequest,
  type DiskClass,
  findClass,
  isCreatedWithVm,
  resolveDiskSource,
  type VmDisk,
  volumeName,
} from '../vm-disk/index.ts'
import type { VmInstance } from './definition.ts'
import type { Disk } from './plan.ts'

/** What there is in the cluster. */
export interface DiskLookups extends ClaimLookup {
  readonly disks: ReadonlyMap<string, VmDisk>
  readonly classes: ReadonlyMap<string, DiskClass>
}

/**
 * Finds a VM's disks, or returns the reason to wait. `isNew` means that the VM does not exist, so
 * volumes can be created with it.
 */
export function resolveInstanceDisks(
  { metadata, spec }: VmInstance,
  known: DiskLookups,
  isNew: boolean,
): readonly Disk[] | string {
  const wanted = (spec.disks ?? []).map(({ name }) => name)
  const keyOf = (name: string) => `${metadata.namespace}/${name}`
  const missing = wanted.filter((name) => !known.disks.has(keyOf(name)))
  if (missing.length > 0) {
    const names = missing.map((name) => `"${name}"`).join(', ')
    return `it waits for VMDisk ${names} of namespace ${metadata.namespace}, which does not exist`
  }

  const found: Disk[] = []
  for (const [index, name] of wanted.entries()) {
    const disk = known.disks.get(keyOf(name))!
    if (disk.metadata.deletionTimestamp) return `VMDisk "${name}" is being deleted`

    const one = diskOf(disk, known, isNew && isCreatedWithVm(index))
    if (typeof one === 'string') return one

    found.push(one)
  }

  return found
}

function diskOf(disk: VmDisk, known: DiskLookups, mayMake: boolean): Disk | string {
  const { name } = disk.metadata
  const volume = volumeName(disk)
  const there = { name, volume, isReadOnly: disk.spec.optical === true }
  if (known.volumes.has(volume)) return there

  const { as } = resolveDiskSource(disk, known)
  if (!mayMake || as === 'Copy' || as === 'Missing') {
    const ready = disk.status?.conditions?.find(({ type }) => type === 'Ready')
    return `it waits for VMDisk "${name}": ${ready?.message || 'its volume is not made yet'}`
  }

  const found = findClass(disk.spec.storageClass, known.classes)
  if (typeof found === 'string') return `VMDisk "${name}": ${found}`
  return { ...there, make: buildVolumeRequest(disk, found) }
}

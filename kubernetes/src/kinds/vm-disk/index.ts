/**
 * Implements the Cozystack-compatible VMDisk kind on Keelson volumes. A disk's volume is created
 * and placed together with the VM that uses it, or alone if no VM refers to it.
 */
import type { GroupKindModule } from '../apps-group/index.ts'
import { createVmDiskController } from './controller.ts'
import { VM_DISK_DEFINITION } from './definition.ts'

export { DISK_PREFIX, nameRule, QUANTITY, VM_DISKS, type VmDisk } from './definition.ts'
export { resolveDiskSource } from './source.ts'
export { type DiskClass, findClass, STORAGE_CLASSES } from './storage-class.ts'
export { isCreatedWithVm, VM_INSTANCES } from './users.ts'
export { buildVolumeRequest, volumeName } from './volume.ts'

/** The kind with all that belongs to it. */
export const VM_DISK_MODULE: GroupKindModule = {
  definition: VM_DISK_DEFINITION,
  controllers: (world) => [createVmDiskController(world)],
}

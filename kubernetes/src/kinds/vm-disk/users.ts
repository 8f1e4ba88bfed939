/** Finds the VMs that use a VMDisk. Its volume is created with the first one. */

import type { VirtualMachine } from '@keelson/shared/api'
import { recordName } from '../../cluster/index.ts'
import { type AppObject, appKind } from '../apps-group/index.ts'

import type { VmDisk } from './definition.ts'

/** VMs with disks. */
export const VM_INSTANCES = appKind('VMInstance', 'vminstances')

/** A VM, as far as its disks go. */
export interface DiskUser extends AppObject {
  readonly spec: { readonly disks?: readonly { readonly name: string }[] }
}

/** Maximum volumes that the coordinator creates together with a VM. */
const MOST_TOGETHER = 8

/** Whether the volume of a disk is made with a VM, which is to have it in this place. */
export function isCreatedWithVm(index: number): boolean {
  return index < MOST_TOGETHER
}

/** Whether another disk waits to begin as a copy of this one: then it cannot wait for a VM. */
export function isPendingCloneSource({ metadata }: VmDisk, disks: Iterable<VmDisk>): boolean {
  return [...disks].some(
    (other) =>
      other.metadata.namespace === metadata.namespace &&
      other.spec.source?.disk?.name === metadata.name,
  )
}

/** The VM that a new disk is going to be made with; undefined if none is. */
export function findCreatingVm(
  { metadata }: VmDisk,
  users: Iterable<DiskUser>,
  vms: ReadonlyMap<string, VirtualMachine>,
): DiskUser | undefined {
  for (const user of users) {
    const { deletionTimestamp, name, namespace = '' } = user.metadata
    if (namespace !== metadata.namespace || deletionTimestamp) continue

    const index = (user.spec.disks ?? []).findIndex((disk) => disk.name === metadata.name)
    if (index < 0 || !isCreatedWithVm(index)) continue
    if (!vms.has(recordName('VMInstance', namespace, name))) return user
  }

  return undefined
}

/** Names of the VMs of Keelson that have a volume. */
export function vmsUsingVolume(volume: string, vms: Iterable<VirtualMachine>): string[] {
  return [...vms].flatMap(({ meta, status }) =>
    status!.disks.some((disk) => disk.volume === volume) ? [meta!.name] : [],
  )
}

/** Builds the coordinator's volume request for a VMDisk. */

import { quantityOrZero } from '../../api-server/index.ts'
import { recordName } from '../../cluster/index.ts'

import { VM_DISKS, type VmDisk } from './definition.ts'
import { classToVolumeSettings, type DiskClass } from './storage-class.ts'

const BLOCK_BYTES = 4_096
/** No volume is smaller. */
const SMALLEST_BYTES = 2 ** 20

export function volumeName({ metadata: { name, namespace = '' } }: VmDisk): string {
  return recordName(VM_DISKS.kind, namespace, name)
}

/** Its size: what was asked for, in whole blocks. */
export function diskSizeBytes({ spec }: VmDisk): bigint {
  const asked = Math.max(SMALLEST_BYTES, Math.ceil(quantityOrZero(spec.storage)))
  return BigInt(Math.ceil(asked / BLOCK_BYTES) * BLOCK_BYTES)
}

/** What is asked of a volume that is made for a disk, alone or with a VM. */
export function buildVolumeRequest(disk: VmDisk, found: DiskClass) {
  return {
    name: volumeName(disk),
    spec: { ...classToVolumeSettings(found), sizeBytes: diskSizeBytes(disk) },
  }
}

import type { StoragePool, StoragePoolKind } from '../../gen/model/index.ts'
import { SOUND } from '../hardware/index.ts'

/** Reason of `SOUND`: a disk is about to fail, or has. */
export const DISK_FAILING = 'DiskFailing'
/** Reason of `SOUND`: a disk is not there any more. */
export const DISK_MISSING = 'DiskMissing'

/**
 * Why a pool gets nothing new although it could be used, and the command that opens it again;
 * undefined for an open pool. What closes one is a drain, also of a disk that only seemed to fail:
 * that nothing speaks against it any more does not open it by itself.
 */
export function closureOf({ meta, spec, status }: StoragePool): string | undefined {
  if (!spec.cordoned) return undefined
  const sound = status.conditions.find(({ type }) => type === SOUND)
  const since =
    sound?.status === 'True'
      ? ', though its disks are healthy again'
      : sound?.status === 'False'
        ? `: ${sound.message}`
        : ''
  return `closed to new volumes${since}; to open it: keelson pool restore ${spec.node}/${meta.name}`
}

/**
 * Condition of thin pools: whether writes to their volumes find space. It is absent as long as
 * there was always enough.
 */
export const HAS_SPACE = 'HasSpace'

/** Whether the kind takes space only as data is written. */
export function isThin(kind: StoragePoolKind): boolean {
  return kind === 'LVM_THIN' || kind === 'ZFS_THIN' || kind === 'FILE_THIN'
}

/** Whether the kind lives in a directory. */
export function isFile(kind: StoragePoolKind): boolean {
  return kind === 'FILE' || kind === 'FILE_THIN'
}

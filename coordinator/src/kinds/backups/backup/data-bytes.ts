/** Sizes the data in a backup. */
import type { BackupRecord } from '../backup-job/records.ts'

/** The most that the restore of a disk writes. Its layers need not overlap, so they add up. */
export function backupDataBytes({ status, uploads }: BackupRecord, disk: string): number {
  const index = status.disks.findIndex(({ name }) => name === disk)
  const { layerBytes, layers, sizeBytes } = status.disks[index]!

  // The record of a backup that a scan has found has the length of its newest layer only.
  const lengths = uploads[index]?.layers?.map(({ lengthBytes }) => lengthBytes) ?? [
    layers === 1 ? layerBytes : sizeBytes,
  ]

  return Math.min(
    sizeBytes,
    lengths.reduce((sum, bytes) => sum + bytes, 0),
  )
}

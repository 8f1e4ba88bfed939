/** Computes what other files must leave free on a file system that also holds pools. */
import { stat, statfs } from 'node:fs/promises'
import {
  type DesiredState,
  isFile,
  type ObservedReplica,
  poolReserveBytes,
} from '@keelson/shared/model'

/**
 * The pools' reserve plus the unwritten part of their volumes; 0 if the directory's file system has
 * no pool. Volumes that exceed the free space anyway are overcommitted, and get only the reserve.
 */
export async function promisedBytesAt(
  directory: string,
  desired: Pick<DesiredState, 'pools' | 'replicas'> | undefined,
  observed: ReadonlyMap<string, Pick<ObservedReplica, 'allocatedBytes'>>,
): Promise<number> {
  const { dev } = await stat(directory)
  const poolUids = new Set<string>()
  for (const { kind, path, uid } of desired?.pools ?? []) {
    // A pool whose directory cannot be read reports that itself.
    const stats = isFile(kind) ? await stat(path).catch(() => undefined) : undefined
    if (stats?.dev === dev) poolUids.add(uid)
  }

  if (!desired || poolUids.size === 0) return 0

  let unwrittenBytes = 0
  for (const { intent, poolUid, sizeBytes, volumeUid } of desired.replicas) {
    if (intent !== 'Present' || !poolUids.has(poolUid)) continue

    unwrittenBytes += Math.max(0, sizeBytes - (observed.get(volumeUid)?.allocatedBytes ?? 0))
  }

  const { bavail, blocks, bsize } = await statfs(directory)
  const isOvercommitted = unwrittenBytes > bavail * bsize
  return poolReserveBytes(blocks * bsize) + (isOvercommitted ? 0 : unwrittenBytes)
}

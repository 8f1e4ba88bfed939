/** Lists and finds the snapshot files of a file pool. */
import { join } from 'node:path'
import type { PoolConfig, SnapshotState } from '../driver.ts'
import { readImage } from './image.ts'
import { parseSnapshotFileName, type SnapshotName, snapshotFileName } from './names.ts'
import { listPoolSubdirectory, type PoolDirectory } from './pool-directory.ts'

/** A snapshot and its file. */
export interface StoredSnapshot {
  readonly path: string
  readonly fileName: string
  readonly state: SnapshotState
}

/** Every snapshot of a pool, by file name. */
export async function listSnapshots(
  pool: PoolConfig,
  directory: PoolDirectory,
): Promise<StoredSnapshot[]> {
  const fileNames = await listPoolSubdirectory(pool, directory, 'snapshots')
  const names = fileNames.map(parseSnapshotFileName).filter((name) => name !== undefined)
  const snapshots = await Promise.all(names.map((name) => readSnapshot(directory, name)))
  return snapshots.filter((snapshot) => snapshot !== undefined)
}

export async function findSnapshot(
  pool: PoolConfig,
  directory: PoolDirectory,
  uid: string,
): Promise<StoredSnapshot | undefined> {
  const fileNames = await listPoolSubdirectory(pool, directory, 'snapshots')
  const name = fileNames.map(parseSnapshotFileName).find((name) => name?.uid === uid)
  return name && readSnapshot(directory, name)
}

/**
 * Reads a snapshot's state from its file; undefined if the file is missing. The file is never
 * modified, so its modification time is the snapshot's creation time.
 */
async function readSnapshot(
  directory: PoolDirectory,
  name: SnapshotName,
): Promise<StoredSnapshot | undefined> {
  const fileName = snapshotFileName(name)
  const path = join(directory.snapshots, fileName)
  const image = await readImage(path)
  if (image === undefined) return undefined

  const { sizeBytes, allocatedBytes, modifiedAt } = image
  return {
    path,
    fileName,
    state: { ...name, sizeBytes, allocatedBytes, createdAt: modifiedAt },
  }
}

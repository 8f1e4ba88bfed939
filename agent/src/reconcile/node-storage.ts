/**
 * The interface through which drivers that copy data, such as backup and export, access this node's
 * snapshots and volumes.
 */

/** Receives a byte range that holds data, or that was discarded and reads as zeros. */
export type RangeSink = (kind: 'Data' | 'Zero', offsetBytes: number, lengthBytes: number) => void

/** Selects the allocated ranges of a snapshot, or those that differ from a base snapshot. */
export interface ScanOptions {
  readonly baseUid?: string | undefined
  /** Ranges may overlap and extend past the end of the volume. Data takes precedence. */
  readonly onRange: RangeSink
  readonly signal?: AbortSignal | undefined
}

export interface ScanResult {
  /** Whether the snapshot can be the base of a later scan. */
  readonly tracksChanges: boolean
}

/** One snapshot; see `readSnapshot` and `scanSnapshot` of StorageDriver. */
export interface SnapshotSource {
  read(use: (path: string) => Promise<void>): Promise<void>
  scan(options: ScanOptions): Promise<ScanResult>
}

/** The lookups return undefined while the object is not ready on this node. */
export interface NodeStorage {
  snapshot(uid: string): SnapshotSource | undefined
  /** For a replicated volume, the DRBD device of a Primary. */
  writableDevice(volumeUid: string): string | undefined
  /** The free space that file pools need on the file system of this directory. */
  promisedBytesAt(directory: string): Promise<number>
}

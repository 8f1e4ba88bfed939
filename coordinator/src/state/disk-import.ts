/** The state of a running VM import, which is stored with its VM. */

/** Where a client can resume a disk. */
export interface ImportedDiskProgress {
  readonly disk: string
  readonly copiedBytes: number
  /** Of the copied part. Only clients interpret it. */
  readonly checksum: string
}

/** A disk with its new volume. */
export interface ImportedDisk extends ImportedDiskProgress {
  readonly volume: string
  readonly uid: string
  readonly sizeBytes: number
  /** The node that writes it. */
  readonly node: string
  /** The node has confirmed that it writes no more. */
  readonly isClosed?: boolean
}

export interface DiskImport {
  readonly stage: 'Preparing' | 'Copying' | 'Closing'
  /** Identifies the one client that may write. */
  readonly session: string
  readonly disks: readonly ImportedDisk[]
}

// Made of keelson/v1/vm_import.proto by `make gen`.

/** How far a client has copied one disk. */
export interface ImportProgress {
  /** Name of the disk in the VM's spec. */
  readonly disk: string
  /** Everything before this offset is written. */
  readonly copiedBytes: number
  /**
   * The client's checksum of that part, at most 128 characters. A client that resumes compares it
   * with the source. Empty for data that was read from a running VM. Once all disks are copied that
   * way, the import waits for its cutover without a time limit.
   */
  readonly checksum: string
}

/** A range of a disk that holds data. */
export interface ImportExtent {
  /** Offset in the disk, a multiple of 4096. */
  readonly offsetBytes: number
  /** A multiple of 4096 bytes. */
  readonly data: Uint8Array
}

/** The content of a range of a disk. */
export interface ImportChunk {
  /** Offset in the disk, a multiple of 4096. */
  readonly offsetBytes: number
  /** A multiple of 4096, at most 64 MiB. */
  readonly lengthBytes: number
  /** In ascending order, with at most 2 MiB of data. The rest of the range is zeros. */
  readonly extents: readonly ImportExtent[]
}

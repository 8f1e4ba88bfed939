/** The record of a running export. It is not an API resource. */
declare module '../../../state/records.ts' {
  interface RecordTypes {
    /** By UID. */
    readonly volumeExport: VolumeExport
  }
}

/** The transfer of a volume's hidden snapshot to a client or into an image. */
export interface VolumeExport {
  /** For an image, the image's UID. */
  readonly uid: string
  readonly volume: string
  readonly snapshot: string
  readonly sizeBytes: number
  /** The node that sends the snapshot. */
  readonly node: string
  /** Absent for a download. */
  readonly image?: string
  /** A Failed record is removed once the waiting client could see it. */
  readonly phase: 'Snapshotting' | 'Sending' | 'Failed'
  readonly message: string
}

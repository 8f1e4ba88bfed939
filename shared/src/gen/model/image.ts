// Made of keelson/v1/image.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Lifecycle phase of an image. */
export type ImagePhase = 'Pending' | 'Ready' | 'Failed' | 'Deleting'

/** Desired state of an image. Only private can be changed. */
export interface ImageSpec {
  /**
   * HTTP or HTTPS URL of the file, without credentials; only administrators can set it. Empty for
   * an uploaded file, which sha256 identifies. The file is a raw, ISO, qcow2, VMDK or VHDX image,
   * optionally compressed with xz, gzip or zstd.
   */
  readonly url: string
  /** SHA-256 of the file in hexadecimal; empty if sha512 is set. Every node verifies it. */
  readonly sha256: string
  /** SHA-512 of the file in hexadecimal; empty if sha256 is set. */
  readonly sha512: string
  /** The image fails if its virtual size is larger. Absent: 16 TiB, or the remaining storage quota. */
  readonly maxSizeBytes?: number
  /** Volume to copy, instead of a URL or checksum. The image has the volume's data at its creation. */
  readonly volume?: string
  /**
   * For an image without a tenant: true hides it from all tenants, and false lets all of them read
   * it. If it is omitted, a new image is private unless it is from the catalog. An existing image
   * without the field is shared. A tenant's image is never shared.
   */
  readonly private?: boolean
  /**
   * Name of an official cloud image, such as "debian-13", instead of a URL or checksum. The leader
   * downloads the current build, verifies it against the published checksum and stores the file.
   */
  readonly catalog?: string
}

/** A cached copy of an image in a pool: a volume that is only used as a clone source. */
export interface ImageCopy {
  /** Name of the volume. */
  readonly volume: string
  /** Whether the copy is complete. */
  readonly written: boolean
  /** Progress or error message from the node. */
  readonly message: string
}

/** Observed state of an image. */
export interface ImageStatus {
  /** Lifecycle phase of the image. */
  readonly phase: ImagePhase
  /** Progress or error message. */
  readonly message: string
  /** Size of its disk, as a guest sees it; 0 until it was checked. */
  readonly sizeBytes: number
  /** "qcow2", "raw", "vmdk" or "vhdx"; empty until it was checked. */
  readonly format: string
  /** Node that checks it; empty once that is done. */
  readonly node: string
  /** Cached copies, in order of first use. */
  readonly copies: readonly ImageCopy[]
  /** "xz", "gzip" or "zstd"; absent if the file is not compressed. */
  readonly compression?: string
  /**
   * Size of the file on the coordinator. The larger of this and size_bytes counts against the
   * tenant's storage quota.
   */
  readonly fileBytes?: number
  /** The storage quota that was left for the image at its creation; absent without a quota. */
  readonly quotaBytes?: number
  /** SHA-256 of the qcow2 file that was made from spec.volume, or downloaded for spec.catalog. */
  readonly sha256?: string
}

/** A VM disk image. Each pool that needs it caches a copy, from which volumes are cloned. */
export interface Image {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: ImageSpec
  /** Observed state. */
  readonly status: ImageStatus
}

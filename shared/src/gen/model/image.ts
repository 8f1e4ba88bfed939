// Made of keelson/v1/image.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Lifecycle phase of an image. */
export type ImagePhase = 'Pending' | 'Ready' | 'Failed' | 'Deleting'

/** Desired state of an image. Immutable. */
export interface ImageSpec {
  /**
   * HTTP or HTTPS URL of a qcow2 or raw image, without credentials. Empty for an uploaded file,
   * which sha256 identifies.
   */
  readonly url: string
  /** SHA-256 of the file in hexadecimal; empty if sha512 is set. Every node verifies it. */
  readonly sha256: string
  /** SHA-512 of the file in hexadecimal; empty if sha256 is set. */
  readonly sha512: string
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
  /** "qcow2" or "raw"; empty until it was checked. */
  readonly format: string
  /** Node that checks it; empty once that is done. */
  readonly node: string
  /** Cached copies, in order of first use. */
  readonly copies: readonly ImageCopy[]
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

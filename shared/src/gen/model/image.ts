// Made of keelson/v1/image.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Life of an image. */
export type ImagePhase = 'Pending' | 'Ready' | 'Failed' | 'Deleting'

/** What is wanted of an image. It stays as created. */
export interface ImageSpec {
  /**
   * Where hosts get it, by HTTP or HTTPS: qcow2, or a raw disk. Without user and password. Empty
   * for a file that was uploaded, which sha256 names.
   */
  readonly url: string
  /** SHA-256 of the file in hexadecimal; empty if sha512 tells it. No host uses another file. */
  readonly sha256: string
  /** SHA-512 of the file in hexadecimal; empty if sha256 tells it. */
  readonly sha512: string
}

/** A copy of an image in a pool: a volume that only clones are made of. */
export interface ImageCopy {
  /** Name of the volume. */
  readonly volume: string
  /** Whether all of the image is on it. */
  readonly written: boolean
  /** How far it is, or what its host lacks. */
  readonly message: string
}

/** What there is of an image. */
export interface ImageStatus {
  /** Life of the image. */
  readonly phase: ImagePhase
  /** How far it is, or what is wrong with it. */
  readonly message: string
  /** Size of its disk, as a guest sees it; 0 until it was checked. */
  readonly sizeBytes: number
  /** "qcow2" or "raw"; empty until it was checked. */
  readonly format: string
  /** Host that checks it; empty once that is done. */
  readonly node: string
  /** Its copies, in the order in which they were needed. */
  readonly copies: readonly ImageCopy[]
}

/**
 * The disk of a system as somebody publishes it. Each pool that needs it gets a copy, from which volumes
 * are cloned.
 */
export interface Image {
  /** Identity. */
  readonly meta: ObjectMeta
  /** What is wanted. */
  readonly spec: ImageSpec
  /** What there is. */
  readonly status: ImageStatus
}

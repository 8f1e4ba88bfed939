/** What the document says of an image. Some of it ends up in paths, so all is checked. */
import { KeelsonError } from '@keelson/shared/errors'
import type { ImageFormat } from './inspect.ts'

/** A volume that the image is to be written to. */
export interface ImageVolume {
  readonly uid: string
  readonly name: string
}

/** What a host is to do with an image: get it, check it, and write it to its volumes. */
export interface ImageSpec {
  /** Empty for a file that the coordinator has. */
  readonly url: string
  /** SHA-256 or SHA-512 of the file in hexadecimal; its length tells which. */
  readonly checksum: string
  readonly volumes: readonly ImageVolume[]
}

/** What a host says of an image. */
export interface ImageStatus {
  /** As a guest sees it; 0 until it was checked. */
  readonly sizeBytes: number
  readonly format: ImageFormat | ''
  /** Uids of the volumes that have all of it. */
  readonly written: readonly string[]
}

/** The names that coordinators keep for volumes with images: no other is ever written to. */
const VOLUME = /^image-[\da-f]{8}-[\da-f]{8}$/
const UID = /^[\da-f-]{36}$/

/** Reads the spec of an item; raises INVALID_ARGUMENT. */
export function readImageSpec(spec: object): ImageSpec {
  const { sha256, sha512, url, volumes } = spec as ImageSpec & Readonly<Record<string, string>>
  const checksum = sha512 || sha256 || ''
  const isSound =
    (url === '' || (URL.canParse(url) && /^https?:/.test(url))) &&
    /^([\da-f]{64}){1,2}$/.test(checksum) &&
    Array.isArray(volumes) &&
    volumes.every(({ name, uid }) => VOLUME.test(name) && UID.test(uid))
  if (isSound) return { checksum, url, volumes }
  throw new KeelsonError('INVALID_ARGUMENT', `image refused: ${JSON.stringify(spec)} is wrong`)
}

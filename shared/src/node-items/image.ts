/**
 * Defines the schema of the request that a node download a disk image, verify it and write it to
 * cache volumes.
 */
import * as v from 'valibot'
import { type Infer, integer, text } from './fields.ts'

const volume = v.object({
  uid: text('UID', /^[\da-f-]{36}$/),
  /** These names are reserved, so an image never overwrites a user's volume. */
  name: text('cache volume name', /^image-[\da-f]{8}-[\da-f]{8}$/),
})

const spec = v.pipe(
  v.object({
    /** Empty for a file that was uploaded to the coordinator. */
    url: text('HTTP URL', (url) => url === '' || (URL.canParse(url) && /^https?:/.test(url))),
    sha256: v.optional(text('SHA-256 checksum', /^([\da-f]{64})?$/)),
    sha512: v.optional(text('SHA-512 checksum', /^([\da-f]{128})?$/)),
    volumes: v.array(volume),
    /** Limits on the virtual size: from the request, and from the storage quota. */
    maxSizeBytes: v.optional(integer(0)),
    quotaBytes: v.optional(integer(0)),
  }),
  v.check(({ sha256, sha512 }) => Boolean(sha256 || sha512), 'it has no checksum'),
)

const status = v.object({
  format: v.optional(v.string()),
  compression: v.optional(v.string()),
  /** The virtual size; 0 or absent until the image is verified. */
  sizeBytes: v.optional(integer(0)),
  /** UIDs of the volumes that hold the whole image. */
  written: v.optional(v.array(v.string())),
})

/** The item "image". */
export const image = { noun: 'image', spec, status } as const

/** A volume that an image is written to. */
export type ImageVolume = Infer<typeof volume>

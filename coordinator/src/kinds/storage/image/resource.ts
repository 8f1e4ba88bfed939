/** Defines the API resource for images and validates their spec. */

import { imageCodec, imageSpecCodec } from '@keelson/shared/codec'
import { findCatalogImage, IMAGE_CATALOG } from '@keelson/shared/image-catalog'
import { checkScopedName, type ImageSpec } from '@keelson/shared/model'
import { refuseField, withFieldPath } from '../../common/rules.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { imageCheck } from './convergence.ts'

const MAX_URL_LENGTH = 2_000

/** Images in the API. */
export const images = defineResource({
  message: 'Image',
  kind: 'image',
  codec: imageCodec,
  convergence: imageCheck,
  selects: selectByTenant,
  present(image, { isTenant }) {
    // Tenants see neither the verifying node nor the locations of the image's copies.
    if (!isTenant) return image

    // The source and status message stay visible for a tenant's own image, unless it has a URL.
    const showsSource = image.meta.tenant !== undefined && image.spec.url === ''
    const { volume: _, ...withoutVolume } = image.spec
    const spec = showsSource ? image.spec : { ...withoutVolume, url: '' }
    const message = showsSource ? image.status.message : ''
    return { ...image, spec, status: { ...image.status, message, node: '', copies: [] } }
  },
  written: {
    codec: imageSpecCodec,
    admit: admitImageSpec,
    creates: 'CreateImage',
    updates: 'UpdateImage',
    deletes: 'DeleteImage',
  },
})

/** Validates an image spec and returns its canonical form. Raises INVALID_ARGUMENT. */
export function admitImageSpec(spec: ImageSpec): ImageSpec {
  const { maxSizeBytes } = spec
  return {
    ...admitOrigin(spec),
    ...(maxSizeBytes && { maxSizeBytes }),
    ...(spec.private !== undefined && { private: spec.private }),
  }
}

/**
 * Validates the source of an image, which is a catalog entry, a volume or a file. Returns only the
 * fields that describe the source.
 */
function admitOrigin(spec: ImageSpec): ImageSpec {
  const { catalog, sha256, sha512, url, volume } = spec
  if (!catalog) return volume ? admitVolumeSource(spec, volume) : admitFileSource(spec)

  if (url || sha256 || sha512 || volume) {
    refuseField('spec.catalog', 'cannot be combined with a URL, checksum or volume')
  }

  if (!findCatalogImage(catalog)) {
    refuseField(
      'spec.catalog',
      `must be one of ${IMAGE_CATALOG.map(({ name }) => name).join(', ')}`,
    )
  }

  return { url, sha256, sha512, catalog }
}

function admitVolumeSource({ sha256, sha512, url }: ImageSpec, volume: string): ImageSpec {
  if (url || sha256 || sha512) {
    refuseField('spec.volume', 'cannot be combined with a URL or checksum')
  }

  withFieldPath('spec.volume', () => checkScopedName('volume', volume))
  return { url, sha256, sha512, volume }
}

/**
 * Validates the source of an image that is a file: an earlier upload, identified by its SHA-256
 * alone, or a URL with exactly one checksum.
 */
function admitFileSource({ sha256, sha512, url }: ImageSpec): ImageSpec {
  const isUpload = url === '' && sha256 !== '' && sha512 === ''
  if (isUpload) {
    return { url, sha256: admitChecksum('spec.sha256', sha256, 64), sha512 }
  }

  const parsed = URL.canParse(url) ? new URL(url) : undefined
  if (!parsed || !/^https?:$/.test(parsed.protocol) || url.length > MAX_URL_LENGTH) {
    refuseField('spec.url', 'is not a URL such as "https://example.com/debian-13.qcow2"')
  }

  // The credentials would be visible to every user who can read the image.
  if (parsed.username !== '' || parsed.password !== '') {
    refuseField(
      'spec.url',
      'must not contain a user or password; use a URL that needs no credentials',
    )
  }

  const checksumCount = [sha256, sha512].filter((checksum) => checksum !== '').length
  if (checksumCount !== 1) {
    refuseField('spec', 'a checksum is required: set one of sha256 and sha512')
  }

  return {
    url: parsed.href,
    sha256: admitChecksum('spec.sha256', sha256, 64),
    sha512: admitChecksum('spec.sha512', sha512, 128),
  }
}

/**
 * Returns a checksum in lowercase. Raises INVALID_ARGUMENT for the field at `path` unless the text
 * is empty, or has that many hexadecimal digits.
 */
function admitChecksum(path: string, text: string, digits: number): string {
  const checksum = text.trim().toLowerCase()
  if (text === '' || (/^[0-9a-f]+$/.test(checksum) && checksum.length === digits)) return checksum
  return refuseField(path, `"${checksum.slice(0, 80)}" is not ${digits} hexadecimal digits`)
}

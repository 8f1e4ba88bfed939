/**
 * Maps disk images to their files in the coordinator's upload store, and finds the files still in
 * use.
 */
import type { Image } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { requireTenant } from '../../cluster/tenant/tenant.ts'

/** Identifies a file in the upload store. */
export interface ImageFile {
  /** Tenant UID; empty for the administrator. */
  readonly owner: string
  readonly sha256: string
}

/**
 * The owner ID under which a tenant's uploads are stored: the tenant's UID, or empty for the
 * administrator. Raises NOT_FOUND for an unknown tenant.
 */
export function fileOwnerOf(state: StateView, tenant = ''): string {
  return tenant && requireTenant(state, tenant).meta.uid
}

/**
 * The image's file in the coordinator's upload store. Undefined if its checksum is not known yet,
 * if nodes download it from a URL, or if the image is being deleted.
 */
export function imageFileOf(state: StateView, image: Image): ImageFile | undefined {
  const { meta, spec, status } = image
  const sha256 = status.sha256 ?? spec.sha256
  if (sha256 === '' || spec.url !== '' || status.phase === 'Deleting') return undefined
  return { owner: fileOwnerOf(state, meta.tenant), sha256 }
}

/** The files that images need on the coordinator. */
export function imageFiles(state: StateView): readonly ImageFile[] {
  return [...state.table('image').values()].flatMap((image) => imageFileOf(state, image) ?? [])
}

/** Whether the leader has yet to download a catalog image. */
export function awaitsDownload(image: Image | undefined): boolean {
  return (
    image?.spec.catalog !== undefined && image.status.phase === 'Pending' && !image.status.sha256
  )
}

/** The upload ID under which the file of an image from a volume or the catalog is received. */
export function uploadIdOf({ meta }: Image): string {
  return meta.uid.replaceAll('-', '')
}

/**
 * Identifies the files in the coordinator's upload store that one owner's images still need: a
 * complete file by its SHA-256, and a file that is still arriving by its upload ID.
 */
export function checksumsInUse(state: StateView, owner: string): Set<string> {
  const ids = new Set<string>()
  for (const image of state.table('image').values()) {
    const file = imageFileOf(state, image)
    if (file?.owner === owner) ids.add(file.sha256)

    const isBeingReceived =
      (image.spec.volume || image.spec.catalog) && image.status.phase === 'Pending'
    if (isBeingReceived && fileOwnerOf(state, image.meta.tenant) === owner) {
      ids.add(uploadIdOf(image))
    }
  }

  return ids
}

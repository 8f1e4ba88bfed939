/** Which files on the coordinator belong to which images. */
import type { Image } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { found } from '../common/lookup.ts'

/** Identifies a file in the upload store. */
export interface ImageFile {
  /** Tenant UID; empty for the administrator. */
  readonly owner: string
  readonly sha256: string
}

/** The owner of a tenant's uploads. Raises NOT_FOUND for an unknown tenant. */
export function fileOwnerOf(state: StateView, tenant = ''): string {
  return tenant && found(state.table('tenant').get(tenant), 'tenant', tenant).meta.uid
}

/** The file that an image needs on the coordinator, if any. */
export function imageFileOf(state: StateView, image: Image): ImageFile | undefined {
  const { meta, spec, status } = image
  const { sha256 } = spec
  if (spec.url !== '' || status.phase === 'Deleting') return undefined
  return { owner: fileOwnerOf(state, meta.tenant), sha256 }
}

/** The files that images need on the coordinator. */
export function imageFiles(state: StateView): readonly ImageFile[] {
  return [...state.table('image').values()].flatMap((image) => imageFileOf(state, image) ?? [])
}

/** Checksums of the files that the images of one owner need. */
export function checksumsInUse(state: StateView, owner: string): Set<string> {
  return new Set(imageFiles(state).flatMap((file) => (file.owner === owner ? file.sha256 : [])))
}

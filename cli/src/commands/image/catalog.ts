/** `keelson image catalog list`, and the import of a catalog image on first use. */
import { ClusterServiceService, CreateImageRequest, ImagePhase } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type CatalogImage, findCatalogImage, IMAGE_CATALOG } from '@keelson/shared/image-catalog'
import { type Column, renderTable } from '../../output/index.ts'
import { defineVerb, type Session } from '../../verb/index.ts'
import { ensureImage, getImage } from './from-image.ts'
import { waitForImage } from './wait.ts'

const COLUMNS: readonly Column<CatalogImage>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'SYSTEM', cell: ({ title }) => title },
  { title: 'USER', cell: ({ loginUser }) => loginUser },
  { title: 'URL', cell: ({ directory, file }) => `${directory}/${file}`, wide: true },
  { title: 'CHECKSUMS', cell: ({ checksumFile }) => checksumFile, wide: true },
]

/** `image catalog list`. */
export const catalog = defineVerb({
  name: 'list',
  summary: 'list the official cloud images that can be used by name',
  examples: ['image catalog list', 'image catalog list -o wide'],
  run: ({ session }) =>
    session.print({
      json: { images: IMAGE_CATALOG },
      names: IMAGE_CATALOG.map(({ name }) => `image/${name}`),
      human: (style) => renderTable(COLUMNS, IMAGE_CATALOG, style),
    }),
})

/**
 * Imports a catalog image unless the owner can use an image of that name, and waits for it. Returns
 * whether it was missing.
 */
export async function importIfMissing(
  session: Session,
  name: string,
  tenant: string,
  dryRun: boolean,
): Promise<boolean> {
  if (!findCatalogImage(name)) return false

  const client = await session.client()
  let image = await getImage(session, name, tenant).catch((error: unknown) => {
    if (isCode(error, 'NOT_FOUND') || KeelsonError.from(error).reason === 'ambiguous') {
      return undefined
    }

    throw error
  })

  // A short name can also resolve to the image of another tenant, who controls its content.
  const owner = image?.meta?.tenant
  if (
    owner &&
    owner !== (tenant || (await client.call(ClusterServiceService.getIdentity, {})).tenant)
  ) {
    image = undefined
  }

  if (image && (!image.spec?.catalog || image.status?.phase === ImagePhase.IMAGE_PHASE_READY)) {
    return false
  }

  if (dryRun) return true

  if (image?.status?.phase !== ImagePhase.IMAGE_PHASE_PENDING) {
    session.progress.note(`Importing ${name} from the image catalog.`)
    const spec = image?.spec ?? { catalog: name }
    const request = CreateImageRequest.fromPartial({
      name,
      spec,
      tenant: image?.meta?.tenant ?? '',
    })

    image = await ensureImage(session, request)
  }

  await waitForImage(session, image, 'ready')
  return true
}

/** Waits for a leaving coordinator's image files, which the others copy in the background. */
import { ImageServiceService, ListImagesRequest } from '@keelson/shared/api'
import { listPages } from '../../../client/index.ts'
import {
  COORDINATOR_DATA,
  type InspectedServer,
  inParallel,
  orRetry,
  runOn,
  waitFor,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'

/** Resolves when each file that an image still needs is on one of the `staying` servers. */
export async function untilImageFilesCopied(
  session: Session,
  leaving: InspectedServer,
  staying: readonly InspectedServer[],
): Promise<void> {
  const client = await session.client()
  await waitFor(session, `copies of the image files on ${leaving.name}`, async () => {
    const copied = (await inParallel(staying, listFiles)).flat()
    const unique = (await listFiles(leaving)).filter((path) => !copied.includes(path))
    if (unique.length === 0) return true

    const { items } = await listPages(
      (pageSize, pageToken) =>
        orRetry(
          client.call(
            ImageServiceService.listImages,
            ListImagesRequest.fromPartial({ pageSize, pageToken }),
          ),
        ),
      ({ images }) => images,
    )

    const needed = items.flatMap(({ spec, status }) => [spec?.sha256, status?.sha256])
    return !unique.some((path) => needed.includes(path.split('/').at(-1)))
  })
}

/** A complete file is named after its SHA-256. */
async function listFiles(server: InspectedServer): Promise<string[]> {
  const found = await runOn(server, `find ${COORDINATOR_DATA}/ -type f -name '${'?'.repeat(64)}'`)
  return found.split('\n').filter(Boolean)
}

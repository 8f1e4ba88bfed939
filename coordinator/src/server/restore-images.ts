/** Restores the image files of a cluster backup, and names the images that are left without one. */
import { join } from 'node:path'
import type { Image } from '@keelson/shared/model'
import { parseRecordKey, RECORD_SCHEMAS } from '../state/index.ts'
import { appendedImages, type ImageContent, restoreImages } from '../store/cluster-backups/index.ts'
import { verifyBackup } from '../store/index.ts'
import { openUploads } from '../store/uploads/index.ts'

/** Left free for the store. */
const KEPT_BYTES = 256 * 2 ** 20

/** `downloaded` are the files of a backup in a target. Returns a warning for each missing file. */
export async function restoreImageFiles(
  backupFile: string,
  dataDirectory: string,
  downloaded: readonly ImageContent[],
): Promise<string[]> {
  const images: Image[] = []
  const owners = new Map<string | undefined, string>()
  const info = await verifyBackup(backupFile, ({ key, value }) => {
    if (!/^(image|tenant)\//.test(key)) return

    const { id, kind } = parseRecordKey(key)
    if (kind === 'image') images.push(RECORD_SCHEMAS.decode(kind, id, value))
    else owners.set(id, RECORD_SCHEMAS.decode('tenant', id, value).meta.uid)
  })

  const uploads = openUploads(join(dataDirectory, 'images'), KEPT_BYTES)
  const errors = await restoreImages(uploads, [...appendedImages(info), ...downloaded])
  const warnings: string[] = []
  for (const { meta, spec, status } of images) {
    const sha256 = status.sha256 ?? spec.sha256
    if (spec.url !== '' || status.phase !== 'Ready') continue
    if (await uploads.of(owners.get(meta.tenant) ?? '').has(sha256)) continue

    const cause = errors.get(sha256) ?? 'the backup does not contain it'
    warnings.push(
      `warning: the file of image "${meta.name}" is missing: ${cause}; unless another coordinator has it, upload it again with "keelson image create"`,
    )
  }

  return warnings
}

/** Moves the files of uploaded images between the upload store and cluster backups. */
import { createReadStream } from 'node:fs'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { ImageFile } from '../../kinds/index.ts'
import type { AppendedFile, BackupInfo } from '../index.ts'
import type { UploadStore } from '../uploads/index.ts'

/** An image file in the upload store or in a backup. */
export interface ImageContent {
  readonly file: AppendedFile
  read(): AsyncIterable<Uint8Array>
}

const READ_BYTES = 2 ** 20

/** Those of the files that this coordinator has, each once. */
export async function storedImages(
  uploads: UploadStore,
  files: readonly ImageFile[],
): Promise<ImageContent[]> {
  const images = new Map<string, ImageContent>()
  for (const { owner, sha256 } of files) {
    const sizeBytes = await uploads.of(owner).sizeOf(sha256)
    if (sizeBytes === undefined) continue

    const file = { owner, sha256, sizeBytes }
    images.set(`${owner}/${sha256}`, { file, read: () => readStored(uploads, file) })
  }

  return [...images.values()]
}

async function* readStored(
  uploads: UploadStore,
  { owner, sha256, sizeBytes }: AppendedFile,
): AsyncGenerator<Uint8Array> {
  for (let offsetBytes = 0; offsetBytes < sizeBytes;) {
    const piece = await uploads.of(owner).read(sha256, offsetBytes)
    if (!piece?.data.length) {
      throw new KeelsonError('ABORTED', 'an image was deleted during the backup; try again')
    }

    offsetBytes += piece.data.length
    yield piece.data
  }
}

/** The files that follow the records in a backup file. */
export function appendedImages({ files = [], path, sizeBytes }: BackupInfo): ImageContent[] {
  let offsetBytes = sizeBytes
  return files.map((file) => {
    const range = { start: offsetBytes, end: offsetBytes + file.sizeBytes - 1 }
    offsetBytes += file.sizeBytes
    return { file, read: () => createReadStream(path, { ...range, highWaterMark: READ_BYTES }) }
  })
}

/** Stores the files that are missing. Returns the errors by checksum: none stops the others. */
export async function restoreImages(
  uploads: UploadStore,
  images: readonly ImageContent[],
): Promise<Map<string, string>> {
  const errors = new Map<string, string>()
  for (const image of images) {
    await restoreImage(uploads, image).catch((error) =>
      errors.set(image.file.sha256, errorChain(error)),
    )
  }

  return errors
}

async function restoreImage(uploads: UploadStore, { file, read }: ImageContent): Promise<void> {
  const { owner, sha256, sizeBytes } = file
  const files = uploads.of(owner)
  if (await files.has(sha256)) return

  await files.remove(sha256)

  let offsetBytes = 0
  for await (const data of read()) {
    offsetBytes = await files.write({ sha256, sizeBytes, offsetBytes, data })
  }

  if (offsetBytes < sizeBytes) throw new KeelsonError('DATA_LOSS', 'the backup is truncated')
}

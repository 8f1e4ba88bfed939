/** A file of the user's becomes one that hosts get from the coordinator. */
import { createHash } from 'node:crypto'
import { type FileHandle, open } from 'node:fs/promises'
import { resolve } from 'node:path'
import { ImageServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { size } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'

/** The file, and what its publisher says of it; "" for nothing. */
export interface ImageFile {
  readonly path: string
  readonly sha256: string
  readonly sha512: string
}

const PIECE_BYTES = 2 ** 21

/**
 * Sends what the coordinator lacks of a file, unless it is a dry run; returns its SHA-256. Raises
 * DATA_LOSS for another checksum than is told, INVALID_ARGUMENT for what cannot be read.
 */
export async function uploadFile(
  session: Session,
  wanted: ImageFile,
  dryRun: boolean,
): Promise<string> {
  const { path } = wanted
  await using file = await open(resolve(session.terminal.directory, path)).catch(({ code }) => {
    throw usageError(`--from ${path} is neither http://… nor a file that can be read (${code})`)
  })
  const found = await file.stat()
  if (!found.isFile() || found.size === 0)
    throw usageError(`--from ${path} is empty or not a regular file`)
  const sha256 = await checkedSum(file, wanted)
  if (dryRun) return sha256
  const client = await session.client()
  const sizeBytes = BigInt(found.size)
  let data = Buffer.alloc(0)
  for (let offsetBytes = 0n; ; ) {
    const piece = { sha256, sizeBytes, offsetBytes, data }
    offsetBytes = (await client.call(ImageServiceService.uploadImageFile, piece)).receivedBytes
    if (offsetBytes >= sizeBytes) return sha256
    session.progress.show(`${path}: ${size(offsetBytes)} of ${size(sizeBytes)} sent`)
    const { buffer, bytesRead } = await file.read(
      Buffer.allocUnsafe(PIECE_BYTES),
      0,
      PIECE_BYTES,
      offsetBytes,
    )
    if (bytesRead === 0)
      throw new KeelsonError('DATA_LOSS', `${path} was truncated during the upload`)
    data = buffer.subarray(0, bytesRead)
  }
}

async function checkedSum(file: FileHandle, { path, ...told }: ImageFile): Promise<string> {
  const kinds = told.sha512 === '' ? (['sha256'] as const) : (['sha256', 'sha512'] as const)
  const hashes = kinds.map((kind) => createHash(kind))
  for await (const part of file.createReadStream({ autoClose: false }))
    for (const hash of hashes) hash.update(part)
  const sums = hashes.map((hash) => hash.digest('hex'))
  for (const [index, kind] of kinds.entries())
    if (![sums[index], ''].includes(told[kind].trim().toLowerCase()))
      throw new KeelsonError('DATA_LOSS', `checksum mismatch: ${path} has ${sums[index]}`, {
        details: [`expected ${told[kind]}`],
      })
  return sums[0]!
}

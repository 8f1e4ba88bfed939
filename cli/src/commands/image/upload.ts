/** Uploads a local image file to the coordinator, from which nodes download it. */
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
  /** The owner of the image; empty for the caller. */
  readonly tenant: string
}

/** A whole file, or a member of an archive. */
export interface FileRange {
  /** For messages. */
  readonly name: string
  readonly file: FileHandle
  readonly startBytes: number
  readonly sizeBytes: number
}

/** A file that the coordinator has now. */
export interface Upload {
  readonly sha256: string
  readonly wasMissing: boolean
}

/** Expected checksums by hash algorithm; empty ones are not checked. */
export type Checksums = Readonly<Record<string, string>>

const PIECE_BYTES = 2 ** 21

/**
 * Uploads the parts of a file that the coordinator lacks, except in a dry run, and returns its
 * SHA-256 and whether there were any. Throws DATA_LOSS for a checksum mismatch, and
 * INVALID_ARGUMENT for an unreadable file.
 */
export async function uploadFile(
  session: Session,
  wanted: ImageFile,
  dryRun: boolean,
): Promise<Upload> {
  const { path } = wanted
  await using file = await open(resolve(session.terminal.directory, path)).catch(({ code }) => {
    throw usageError(`--from ${path} is neither http://… nor a file that can be read (${code})`)
  })
  const found = await file.stat()
  if (!found.isFile() || found.size === 0) {
    throw usageError(`--from ${path} is empty or not a regular file`)
  }

  const range = { name: path, file, startBytes: 0, sizeBytes: found.size }
  const sha256 = await verifiedSha256(session, range, {
    sha256: wanted.sha256,
    sha512: wanted.sha512,
  })

  const wasMissing = !dryRun && (await uploadRange(session, range, sha256, wanted.tenant))
  return { sha256, wasMissing }
}

/** Sends the part that the coordinator does not have yet. Returns whether there was one. */
export async function uploadRange(
  session: Session,
  range: FileRange,
  sha256: string,
  tenant: string,
): Promise<boolean> {
  const client = await session.client()
  const sizeBytes = BigInt(range.sizeBytes)
  let data: Buffer = Buffer.alloc(0)
  for (let offsetBytes = 0n; ;) {
    const piece = { sha256, sizeBytes, offsetBytes, data, tenant, uploadId: '' }
    offsetBytes = (await client.call(ImageServiceService.uploadImageFile, piece)).receivedBytes
    if (offsetBytes >= sizeBytes) return data.length > 0

    session.progress.show(`${range.name}: ${size(offsetBytes)} of ${size(sizeBytes)} sent`)
    data = await readChunk(range, Number(offsetBytes))
  }
}

/** The SHA-256 of the data. Raises DATA_LOSS if one of the expected checksums differs. */
export async function verifiedSha256(
  session: Session,
  range: FileRange,
  expected: Checksums,
): Promise<string> {
  const algorithms = [
    ...new Set(['sha256', ...Object.keys(expected).filter((one) => expected[one])]),
  ]

  const hashes = algorithms.map((algorithm) => createHash(algorithm))
  for (let offsetBytes = 0; offsetBytes < range.sizeBytes; offsetBytes += PIECE_BYTES) {
    const percent = Math.floor((100 * offsetBytes) / range.sizeBytes)
    session.progress.show(`${range.name}: computing the checksum, ${percent} %`)
    const chunk = await readChunk(range, offsetBytes)
    for (const hash of hashes) hash.update(chunk)
  }

  const sums = hashes.map((hash) => hash.digest('hex'))
  for (const [index, algorithm] of algorithms.entries()) {
    const sum = expected[algorithm]?.trim().toLowerCase()
    if (sum && sum !== sums[index]) {
      throw new KeelsonError('DATA_LOSS', `checksum mismatch: ${range.name} has ${sums[index]}`, {
        details: [`expected ${expected[algorithm]}`],
      })
    }
  }

  return sums[0]!
}

/** Up to 2 MiB from an offset in the range. Raises DATA_LOSS if the file has shrunk. */
export async function readChunk(
  { file, name, sizeBytes, startBytes }: FileRange,
  offsetBytes: number,
): Promise<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.min(PIECE_BYTES, sizeBytes - offsetBytes))
  for (let done = 0; done < buffer.length;) {
    const position = startBytes + offsetBytes + done
    const { bytesRead } = await file.read(buffer, done, buffer.length - done, position)
    if (bytesRead === 0) {
      throw new KeelsonError('DATA_LOSS', `${name} was truncated during the upload`)
    }

    done += bytesRead
  }

  return buffer
}

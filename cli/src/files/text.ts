/** Reads an input file with a size limit, normalizing its encoding and line endings. */
import { open } from 'node:fs/promises'
import { resolve } from 'node:path'
import { formatSize } from '@keelson/shared/model'
import { decodeText } from '@keelson/shared/text'
import { unreadableFileError, usageError } from '../errors/index.ts'

/** Far more than anybody writes; reading more would take long before it is refused. */
const LARGEST_BYTES = 1024 ** 2

/**
 * The text of a file, as `decodeText` returns it. A usage error, which calls the file `shown`, if
 * it is missing, too large or cannot be decoded.
 */
export async function readText(
  path: string,
  shown: string = path,
  limitBytes: number = LARGEST_BYTES,
): Promise<string> {
  return decodeText(await readBytes(path, shown, limitBytes), shown)
}

/** Like `readText`, for a path that the user gave relative to `directory`. */
export function readTextIn(directory: string, path: string): Promise<string> {
  return readText(resolve(directory, path), path)
}

/** The bytes of a file, with the limit and the errors of `readText`. */
export async function readBytes(
  path: string,
  shown: string,
  limitBytes: number = LARGEST_BYTES,
): Promise<Buffer> {
  let size = 0
  try {
    await using file = await open(path)
    const buffer = Buffer.alloc(limitBytes + 1)
    let bytesRead = 0

    // A pipe gives what it has, not all there will be, and has no size of its own.
    for (let more = 1; more > 0 && bytesRead < buffer.length; bytesRead += more) {
      more = (await file.read(buffer, bytesRead, buffer.length - bytesRead, null)).bytesRead
    }

    if (bytesRead <= limitBytes) return buffer.subarray(0, bytesRead)

    size = Math.max(bytesRead, (await file.stat()).size)
  } catch (cause) {
    throw unreadableFileError(shown, cause)
  }

  throw usageError(
    `${shown} is too large: ${formatSize(size)}, the limit is ${formatSize(limitBytes)}`,
  )
}

/** The only line of a file, such as a password. */
export async function readLine(directory: string, path: string): Promise<string> {
  const lines = (await readTextIn(directory, path))
    .split(/\r\n?|\n/)
    .filter((line) => line.trim() !== '')
  if (lines.length !== 1) throw usageError(`${path} must contain exactly one line`)
  return lines[0]!
}

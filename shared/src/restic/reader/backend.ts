/** Fetches the files of a repository, with retries and within the target's bandwidth limit. */
import { open } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { isS3Location } from '../../backup-format/index.ts'
import { KeelsonError } from '../../errors/index.ts'
import type { BackupTargetAccess } from '../../node-items/index.ts'
import { explainFailure, isFailure } from '../errors.ts'
import { isId } from '../repository.ts'
import { type ByteRange, getObject, reuseConnections } from '../s3.ts'
import { listTarget, locate } from '../target.ts'

/** Paths are relative to the repository. Methods throw BackupError. */
export interface Backend {
  /** The IDs of the files in a directory. */
  list(directory: string): Promise<string[]>
  /** Undefined if the file does not exist. A range is cut off at the end of the file. */
  read(path: string, range?: ByteRange): Promise<Buffer | undefined>
}

/** Together about half a minute, which outlasts the restart of a server. */
const RETRY_DELAYS_MS = [250, 1_000, 2_000, 4_000, 8_000, 16_000]

export function openBackend(target: BackupTargetAccess, repository: string): Backend {
  if (isS3Location(target.location)) reuseConnections()

  const bytesPerMs = (target.bandwidthBytesPerSecond || Infinity) / 1_000
  let idleAt = 0

  /** Requests start one after another, each when the limit has allowed the bytes before it. */
  async function awaitTurn(lengthBytes: number): Promise<void> {
    const waitMs = Math.max(0, idleAt - performance.now())
    idleAt = performance.now() + waitMs + lengthBytes / bytesPerMs
    if (waitMs >= 1) await delay(waitMs)
  }

  return {
    list: (directory) =>
      withRetries(async () =>
        (await listTarget(target, `${repository}/${directory}`)).filter(isId),
      ),
    read: (path, range) =>
      withRetries(async () => {
        await awaitTurn(range?.lengthBytes ?? 0)

        const location = locate(target, `${repository}/${path}`)
        return isS3Location(target.location)
          ? getObject(target, location, undefined, range)
          : readLocalFile(target, location, range)
      }),
  }
}

async function withRetries<T>(attempt: () => Promise<T>): Promise<T> {
  for (const delayMs of RETRY_DELAYS_MS) {
    try {
      return await attempt()
    } catch (error) {
      if (!isFailure(error, 'Unreachable')) throw error

      await delay(delayMs)
    }
  }

  return attempt()
}

async function readLocalFile(
  target: BackupTargetAccess,
  path: string,
  range: ByteRange | undefined,
): Promise<Buffer | undefined> {
  try {
    await using file = await open(path)
    if (!range) return await file.readFile()

    const buffer = Buffer.allocUnsafeSlow(range.lengthBytes)
    let filled = 0
    for (let count = 1; count > 0 && filled < buffer.length; filled += count) {
      count = (await file.read(buffer, filled, undefined, range.offsetBytes + filled)).bytesRead
    }

    return buffer.subarray(0, filled)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return undefined

    // Node words these errors differently from restic, whose text is what gets classified.
    const cause = ['EIO', 'ESTALE'].includes(code ?? '') ? `input/output error (${code})` : message
    throw explainFailure(new KeelsonError('UNKNOWN', cause), target.location)
  }
}

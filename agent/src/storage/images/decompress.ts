/** Decompresses an image in the sandbox, into a sparse file of limited size. */
import { createReadStream } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { PassThrough } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { describeProcessExit, startCompanion } from '@keelson/shared/exec'
import type { StepContext } from '../../reconcile/index.ts'
import { requireFreeSpace, spareSpaceAt } from './download.ts'
import { type Compression, invalidImageError, type SizeLimit } from './inspect.ts'
import { sandboxCommand, timeLimitMs } from './sandbox.ts'

/** A file to decompress. */
export interface Decompression {
  readonly compression: Compression
  readonly from: string
  readonly to: string
  readonly limit: SizeLimit
  /** The free space that pools on the same file system need. */
  readonly promisedBytes: number
}

/** With its metadata, an image file can be larger than the disk in it. */
const OVERHEAD_FACTOR = 1.02
const OVERHEAD_BYTES = 64 * 2 ** 20
/** The time limit allows for this compression ratio. */
const ASSUMED_RATIO = 10
const PROGRESS_MS = 5_000
const ZEROS = Buffer.alloc(2 ** 20)

/**
 * Decompresses the file `job.from` into the sparse file `job.to`, with the tool in a sandbox.
 * Throws INVALID_ARGUMENT as soon as the output exceeds the size limit, DATA_LOSS for damaged
 * input, RESOURCE_EXHAUSTED without disk space, and DEADLINE_EXCEEDED after the time limit.
 */
export async function decompress(
  job: Decompression,
  { onProgress, signal }: StepContext,
): Promise<void> {
  const { compression, from } = job
  const { size } = await stat(from)
  const child = await startCompanion(
    await sandboxCommand(compression, ['--decompress', '--stdout']),
  )

  const exited = describeProcessExit(child)

  // Keep the end of the tool's error output for the error message.
  let stderr = ''
  child.stderr.on('data', (text) => (stderr = `${stderr}${text}`.slice(-300)))

  const input = createReadStream(from)

  // Pipe errors are ignored, because the exit code shows whether the tool got all of its input.
  pipeline(input, child.stdin).catch(() => undefined)

  const reportProgress = (): void =>
    onProgress(`being decompressed: ${Math.floor((100 * input.bytesRead) / size)} %`)

  const progressTimer = setInterval(reportProgress, PROGRESS_MS)

  // Kill the tool on cancellation, or after a time limit based on the estimated output size.
  const timeoutMs = timeLimitMs(size * ASSUMED_RATIO)
  const timeout = AbortSignal.timeout(timeoutMs)
  const stop = AbortSignal.any([signal, timeout])
  const kill = (): void => void child.kill('SIGKILL')
  stop.addEventListener('abort', kill)

  try {
    reportProgress()

    // Attach a reader at once: Node.js discards the output of a child that exits without one.
    await writeSparse(child.stdout.pipe(new PassThrough()), job)

    const exitDescription = await exited
    signal.throwIfAborted()

    if (timeout.aborted) {
      throw new KeelsonError(
        'DEADLINE_EXCEEDED',
        `decompressing the image took more than ${timeoutMs / 60_000} minutes`,
      )
    }

    if (child.exitCode !== 0) {
      throw new KeelsonError(
        'DATA_LOSS',
        `the image is damaged or truncated: ${stderr.trim() || `${compression} ${exitDescription}`}`,
      )
    }
  } finally {
    clearInterval(progressTimer)
    stop.removeEventListener('abort', kill)
    kill()
    child.stdout.destroy()
  }
}

/**
 * Writes decompressed output to the file `to`, leaving holes for chunks of zeros. Throws if the
 * output exceeds the image size limit or the node's free space.
 */
async function writeSparse(
  output: AsyncIterable<Buffer>,
  { limit, promisedBytes, to }: Decompression,
): Promise<void> {
  const space = await spareSpaceAt(to, promisedBytes)
  await using file = await open(to, 'w', 0o600)

  let offsetBytes = 0
  let storedBytes = 0
  for await (const chunk of output) {
    if (offsetBytes + chunk.length > limit.bytes * OVERHEAD_FACTOR + OVERHEAD_BYTES) {
      throw invalidImageError(`it expands past the limit of ${limit.text}`)
    }

    if (!chunk.equals(ZEROS.subarray(0, chunk.length))) {
      storedBytes += chunk.length
      requireFreeSpace(storedBytes, space)

      for (let done = 0; done < chunk.length;) {
        const result = await file.write(chunk, done, chunk.length - done, offsetBytes + done)
        done += result.bytesWritten
      }
    }

    offsetBytes += chunk.length
  }

  await file.truncate(offsetBytes)
  await file.sync()
}

/**
 * Runs commands in guestfish, one at a time. Their output is the guest's, so each ends with a
 * random marker that the guest cannot know, and its length is limited.
 */
import { randomUUID } from 'node:crypto'
import type { Readable } from 'node:stream'
import { KeelsonError } from '@keelson/shared/errors'
import { type Companion, describeProcessExit, startCompanion } from '@keelson/shared/exec'
import { escapeName, quote } from './names.ts'

type Word = Buffer | string

/** A command that fails throws FAILED_PRECONDITION, and one that ends the process UNAVAILABLE. */
export interface Guestfish extends AsyncDisposable {
  run(command: string, ...words: readonly Word[]): Promise<Buffer>
  /** Ends the process unless it is read to its end: guestfish cannot interrupt a command. */
  stream(command: string, ...words: readonly Word[]): AsyncGenerator<Buffer>
  isRunning(): boolean
}

/** Enough for the names of a directory with a million files. */
const MAX_OUTPUT_BYTES = 64 * 2 ** 20
const MAX_ERROR_BYTES = 64 * 1024
/** A crafted file system can make the VM's kernel loop. An emulated VM takes a while to boot. */
const SILENCE_MS = 300_000

export async function startGuestfish(command: Companion): Promise<Guestfish> {
  const child = await startCompanion(command)
  const exit = describeProcessExit(child)
  const [stdout, stderr] = [splitAtMarkers(child.stdout), splitAtMarkers(child.stderr)]
  let isRunning = true
  void exit.then(() => {
    isRunning = false
  })

  async function stop(): Promise<void> {
    child.kill('SIGKILL')
    child.stdout.destroy()
    await exit
  }

  async function* stream(name: string, ...words: readonly Word[]): AsyncGenerator<Buffer> {
    // The dash keeps guestfish running after an error. As a command, the marker is an error too.
    const marker = randomUUID()
    child.stdin.write(`-${[name, ...words.map(quote)].join(' ')}\necho ${marker}\n-${marker}\n`)

    const errors = firstBytes(stderr(`${marker}: unknown command\n`), MAX_ERROR_BYTES)
    const output = stdout(`${marker}\n`)
    let isComplete = false
    try {
      for (;;) {
        const watchdog = setTimeout(stop, SILENCE_MS)
        const next = await output.next().finally(() => clearTimeout(watchdog))
        if (next.done) {
          isComplete = next.value
          break
        }

        yield next.value
      }
    } finally {
      if (!isComplete) await stop()
    }

    const problem = problemIn(await errors)
    if (!isComplete) {
      throw new KeelsonError('UNAVAILABLE', `the VM that reads the backup ${await exit}`, {
        details: problem ? [problem] : [],
      })
    }

    if (problem) throw new KeelsonError('FAILED_PRECONDITION', problem)
  }

  return {
    stream,
    async run(name, ...words) {
      const chunks: Buffer[] = []
      let lengthBytes = 0
      for await (const chunk of stream(name, ...words)) {
        chunks.push(chunk)
        lengthBytes += chunk.length

        if (lengthBytes > MAX_OUTPUT_BYTES) {
          throw new KeelsonError('RESOURCE_EXHAUSTED', 'the directory has too many files to list')
        }
      }

      return Buffer.concat(chunks)
    },
    isRunning: () => isRunning,
    [Symbol.asyncDispose]: stop,
  }
}

/** The first line of errors, which can quote a guest's names. */
function problemIn(stderr: Buffer): string | undefined {
  const text = stderr.toString('latin1').replace(/^(libguestfs: warning: .*\n)+/, '')
  const line = text.replace(/^libguestfs: error: /, '').trim()
  return line === ''
    ? undefined
    : escapeName(Buffer.from(line.replaceAll('\n', ' '), 'latin1')).slice(0, 2_000)
}

async function firstBytes(chunks: AsyncIterable<Buffer>, maxBytes: number): Promise<Buffer> {
  let kept = Buffer.alloc(0)
  for await (const chunk of chunks) {
    if (kept.length < maxBytes) kept = Buffer.concat([kept, chunk])
  }

  return kept
}

/** Each call yields the stream up to the marker, and returns false if it ends before that. */
function splitAtMarkers(stream: Readable): (marker: string) => AsyncGenerator<Buffer, boolean> {
  const chunks = stream[Symbol.asyncIterator]()
  let unread: Buffer = Buffer.alloc(0)

  return async function* (marker) {
    for (;;) {
      const found = unread.indexOf(marker)

      // The last bytes may be the beginning of the marker.
      const end = found >= 0 ? found : Math.max(0, unread.length - marker.length)
      const data = unread.subarray(0, end)
      unread = unread.subarray(found >= 0 ? end + marker.length : end)
      if (data.length > 0) yield data
      if (found >= 0) return true

      const next = await chunks.next().catch(() => ({ done: true, value: undefined }))
      if (next.done) {
        yield unread
        return false
      }

      unread = Buffer.concat([unread, next.value])
    }
  }
}

/** Starts the reader process, and follows its messages. */
import { availableParallelism } from 'node:os'
import { streamLines } from '@keelson/shared/exec'
import { stallTimeMs } from '@keelson/shared/restic'
import { LONGEST_TIMER_MS } from '@keelson/shared/runtime'
import type { JobContext } from '../context.ts'
import { decodeError, type ReaderMessage, type ReaderRequest } from './protocol.ts'

/** What a running reader reports. */
export type ReaderEvent =
  | Extract<ReaderMessage, { type: 'Progress' | 'Serving' }>
  | { readonly type: 'ReadFailed'; readonly error: Error }

/** Threads that mostly wait for the disk. */
const IO_THREADS = 4
/** Decoding takes half of the cores, and leaves the rest to the guests. */
const MAX_DECODING_THREADS = 8

/** Ends when the process has succeeded, and throws its error otherwise. Stops it when abandoned. */
export async function* runReader(
  request: ReaderRequest,
  { agentCommand: [file, ...args], signal }: Pick<JobContext, 'agentCommand' | 'signal'>,
): AsyncGenerator<ReaderEvent> {
  const threads = IO_THREADS + Math.min(MAX_DECODING_THREADS, Math.ceil(availableParallelism() / 2))
  const lines = streamLines({
    file: file!,
    args: [...args, 'read-backup'],
    env: { UV_THREADPOOL_SIZE: String(threads) },
    input: [Buffer.from(JSON.stringify(request))],
    signal,
    stallMs: request.work.type === 'Write' ? stallTimeMs(request.target) : LONGEST_TIMER_MS,
  })

  for await (const line of lines) {
    const message: ReaderMessage = JSON.parse(Buffer.from(line, 'latin1').toString())
    if (!('error' in message)) {
      yield message
    } else if (message.type === 'ReadFailed') {
      yield { type: 'ReadFailed', error: decodeError(message.error) }
    } else {
      throw decodeError(message.error)
    }
  }
}

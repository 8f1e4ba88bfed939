/**
 * Applies the leader's writes to the node's archive, one at a time. The keeper cannot read the log,
 * but takes nothing that would leave a gap in it.
 */
import { continuesLog, type LogMark, parseFrameHeader, scanFrames } from '@keelson/shared/archive'
import { KeelsonError, unreachable } from '@keelson/shared/errors'
import type { ArchiveWrite, Hello } from '@keelson/shared/model'
import { createSerialQueue } from '@keelson/shared/runtime'
import type { ArchiveDisk } from './disk.ts'

/** A node's archive. */
export interface Keeper {
  /** Where the log ends. Without `archiveFile`, the leader starts over with a checkpoint. */
  describe(): Pick<Hello, 'archiveFile' | 'archivePosition'>
  /** Resolves once the write is durable. */
  write(write: ArchiveWrite): Promise<void>
  /** Settles when the writes so far have ended; undefined if they have. */
  pending(): Promise<unknown> | undefined
}

/** The sound frames at the start of a log. */
interface LogExtent {
  readonly end: LogMark | undefined
  readonly checkpointBytes: number
  readonly sizeBytes: number
}

const EMPTY: LogExtent = { end: undefined, checkpointBytes: 0, sizeBytes: 0 }

/** Reads the archive. An unreadable log goes to `onError`, and is replaced like a missing one. */
export async function openKeeper(
  disk: ArchiveDisk,
  onError: (error: unknown) => void,
): Promise<Keeper> {
  const stored = (await disk.open().catch(onError)) ?? new Uint8Array()
  let log = extend(EMPTY, stored)
  let next = EMPTY

  // Nothing may follow a torn entry, or recovery would take the log for an altered one.
  let isAppendable = log.end !== undefined && log.sizeBytes === stored.length

  const inTurn = createSerialQueue()
  let pending: Promise<unknown> | undefined

  async function append(frames: Uint8Array): Promise<void> {
    if (!isAppendable) throw new KeelsonError('FAILED_PRECONDITION', 'the log needs a checkpoint')

    isAppendable = false

    const extended = extendWhole(log, frames)
    await disk.append(frames)
    log = extended
    isAppendable = true
  }

  async function stage({ frames, offsetBytes }: ArchiveWrite): Promise<void> {
    const before = offsetBytes === 0 ? EMPTY : next
    next = EMPTY

    try {
      if (offsetBytes !== before.sizeBytes) {
        throw new KeelsonError('FAILED_PRECONDITION', 'a part of the checkpoint is missing')
      }

      const extended = extendWhole(before, frames)
      await disk.stage(frames, offsetBytes)
      next = extended
    } catch (error) {
      // On a full disk, the parts so far would take the last space.
      await disk.discard('next').catch(onError)
      throw error
    }
  }

  async function replace(write: ArchiveWrite): Promise<void> {
    // The leader's next appends continue the new log, even if this fails.
    isAppendable = false
    await stage(write)
    await disk.replace()
    ;[log, next, isAppendable] = [next, EMPTY, true]
  }

  async function remove(): Promise<void> {
    isAppendable = false
    await disk.discard('all')
    ;[log, next] = [EMPTY, EMPTY]
  }

  function perform(write: ArchiveWrite): Promise<void> {
    switch (write.action) {
      case 'Append':
        return append(write.frames)
      case 'Stage':
        return stage(write)
      case 'Replace':
        return replace(write)
      case 'Delete':
        return remove()
      default:
        return unreachable(write.action)
    }
  }

  return {
    describe() {
      if (!log.end) return {}

      const { revision, seal, sequence, term } = log.end
      const { checkpointBytes, sizeBytes } = log
      const archivePosition = { term, sequence, seal }
      if (!isAppendable || pending) return { archivePosition }
      return { archivePosition, archiveFile: { revision, checkpointBytes, sizeBytes } }
    },
    write(write) {
      const done = inTurn(() => perform(write))
      const ended: Promise<unknown> = Promise.allSettled([done]).then(() => {
        if (pending === ended) pending = undefined
      })

      pending = ended
      return done
    },
    pending: () => pending,
  }
}

function extendWhole(before: LogExtent, frames: Uint8Array): LogExtent {
  const after = extend(before, frames)
  if (after.sizeBytes === before.sizeBytes + frames.length) return after
  throw new KeelsonError('INVALID_ARGUMENT', 'the entries do not continue the log')
}

/** Stops at the first frame that does not belong there. */
function extend(before: LogExtent, bytes: Uint8Array): LogExtent {
  const { frames, soundBytes } = scanFrames(bytes)
  let extent = before
  for (const [index, frame] of frames.entries()) {
    const header = parseFrameHeader(frame)
    if (!header) break

    const isCheckpointOnly = extent.checkpointBytes === extent.sizeBytes
    const belongs = header.after ? extent.end && continuesLog(header, extent.end) : isCheckpointOnly
    if (!belongs) break

    const sizeBytes = before.sizeBytes + (frames[index + 1]?.offsetBytes ?? soundBytes)
    const checkpointBytes = header.after ? extent.checkpointBytes : sizeBytes
    extent = { end: header.end, checkpointBytes, sizeBytes }
  }

  return extent
}

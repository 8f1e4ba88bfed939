/**
 * Holds the newest transactions of a term as frames, from which keepers catch up. Transactions that
 * commit between two reads share a frame, which has only the last write of each record.
 */
import type { LogMark } from '@keelson/shared/archive'
import type { Position } from '@keelson/shared/model'
import type { Operation } from '../index.ts'
import type { Sealer } from './sealing.ts'

/** Sealed transactions. */
export interface LogFrame {
  /** Of the state after them. */
  readonly revision: number
  readonly bytes: Buffer
}

/** The end of the log. Within a term, the store's revisions identify its states. */
export interface LogTail {
  /** Of the newest transaction. */
  readonly revision: number
  /** Takes the next durable transaction. */
  add(position: Position, revision: number, operations: readonly Operation[]): void
  /** Whether all transactions after a revision are still held. */
  reaches(revision: number): boolean
  /** The frames that lead on from a revision which the tail reaches. */
  framesAfter(revision: number): readonly LogFrame[]
}

/** A keeper that falls further behind gets a checkpoint. */
const KEPT_BYTES = 8 * 2 ** 20
/** A frame is closed at this size, so that it fits in a message with the largest transaction. */
const FRAME_BYTES = 128 * 2 ** 10

/** Creates an empty tail after the state at `start`. */
export function createLogTail(sealer: Sealer, start: LogMark, keptBytes = KEPT_BYTES): LogTail {
  const frames: LogFrame[] = []
  let sizeBytes = 0
  let oldestRevision = start.revision
  let sealed = start

  const unsealed = new Map<string, string | null>()
  let unsealedBytes = 0
  let newest: { position: Position; revision: number } = { position: start, ...start }

  function seal(): void {
    if (newest.revision === sealed.revision) return

    const end = sealer.mark(newest.position, newest.revision)
    const bytes = sealer.sealTransactions(sealed, end, [...unsealed])
    frames.push({ revision: end.revision, bytes })
    sizeBytes += bytes.length
    sealed = end
    unsealed.clear()
    unsealedBytes = 0

    if (sizeBytes > keptBytes) dropOlderHalf()
  }

  /** The newest frame stays, because no keeper has it yet. */
  function dropOlderHalf(): void {
    let count = 0
    for (; count < frames.length - 1 && sizeBytes > keptBytes / 2; count++) {
      sizeBytes -= frames[count]!.bytes.length
      oldestRevision = frames[count]!.revision
    }

    frames.splice(0, count)
  }

  return {
    get revision() {
      return newest.revision
    },
    add(position, revision, operations) {
      for (const operation of operations) {
        const value = operation.type === 'put' ? operation.value : null
        unsealed.set(operation.key, value)
        unsealedBytes += operation.key.length + (value?.length ?? 0)
      }

      newest = { position, revision }
      if (unsealedBytes >= FRAME_BYTES) seal()
    },
    reaches(revision) {
      // Sealing may drop frames, and must not do so between this answer and `framesAfter`.
      seal()
      return !leavesGap(revision, oldestRevision)
    },
    framesAfter(revision) {
      seal()
      return frames.slice(frames.findLastIndex((frame) => frame.revision <= revision) + 1)
    },
  }
}

/** Whether a log that ends at `revision` lacks transactions from before the oldest held state. */
function leavesGap(revision: number, oldestRevision: number): boolean {
  return revision < oldestRevision
}

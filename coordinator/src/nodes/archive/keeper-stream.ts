/**
 * Sends the log to one keeper during one session. A keeper whose log cannot be continued, or has
 * grown too long, gets a new one that begins with a checkpoint.
 */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { ArchiveAnswer, ArchiveFile, ArchiveWrite } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { Checkpoint, LogFrame, LogTail } from '../../store/archive/index.ts'

/** What a stream reads from, and writes to. */
export interface KeeperStreamOptions {
  readonly tail: LogTail
  /** The keeper's log, if it ends at a state that the tail reaches. */
  readonly file: ArchiveFile | undefined
  /** Never goes back. */
  readonly clock: Clock
  /** How long others wait for a keeper. */
  readonly patienceMs: number
  /** The transactions in a log may take this much, or as much as its checkpoint. */
  readonly logBytes: number
  /** One that the tail reaches. */
  checkpoint(): Promise<Checkpoint>
  send(write: ArchiveWrite): void
  /** Called when `syncedRevision` or `isKeepingUp` may have changed. */
  onProgress(): void
}

/** The log on its way to a keeper. */
export interface KeeperStream {
  /** The newest state that is durable on the keeper; 0 if that is not known. */
  readonly syncedRevision: number
  readonly sizeBytes: number
  /** Why the keeper's last write failed; empty once one has succeeded. */
  readonly problem: string
  readonly isRebuilding: boolean
  /** Whether it is worth waiting for. */
  isKeepingUp(): boolean
  /** How long it has lacked a transaction; 0 if it has them all. */
  lagMs(): number
  /** Notes that the tail has grown. */
  grown(): void
  /** Sends the tail, after the answer to the previous write. */
  flush(): void
  /** Sends the tail at once, so that it arrives before the next message of the session. */
  flushNow(): void
  /** Nobody waits for the keeper until it has answered a write in time. */
  markSlow(): void
  answered(answer: ArchiveAnswer): void
  stop(): void
}

interface Unanswered {
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** A message takes frames until it has this size. */
const BATCH_BYTES = 256 * 2 ** 10
/** Well below the 32 messages after which a session that is not being read is closed. */
const MOST_UNANSWERED = 12
/** Each attempt reads the whole store, so those of a full keeper become rare. */
const RETRY = { initialMs: 5_000, maximumMs: 300_000 }
const LONGEST_REFUSAL = 500

/** Unique in the process, because a session can have one stream after another. */
let lastWriteId = 0

/** Creates a stream, which sends nothing before the first flush. */
export function createKeeperStream(options: KeeperStreamOptions): KeeperStream {
  const { clock, file, onProgress, patienceMs, tail } = options
  const unanswered = new Map<number, Unanswered>()

  /** The keeper's log once it has made all writes so far; undefined if it takes no appends. */
  let sent = file
  let syncedRevision = file?.revision ?? 0
  let wantedRevision = 0
  let lacksSince = syncedRevision < tail.revision ? clock.now() : undefined

  let appendsUnderWay = 0
  let isRebuilding = false
  let isSlow = false
  let isStopped = false
  let failure = { problem: '', count: 0, retryAt: 0 }

  function write(action: ArchiveWrite['action'], batch: readonly Buffer[], offsetBytes = 0) {
    const id = ++lastWriteId
    const { promise, reject, resolve } = Promise.withResolvers<void>()
    unanswered.set(id, { resolve, reject })
    options.send({ id, action, frames: Buffer.concat(batch), offsetBytes })
    return promise
  }

  /** Writes what leads to `next`, and records the outcome. */
  async function advance(next: ArchiveFile, send: () => Promise<void>): Promise<void> {
    const sentAt = clock.now()
    const isComplete = next.revision >= tail.revision
    sent = next

    try {
      await send()
    } catch (error) {
      sent = undefined
      throw error
    }

    syncedRevision = next.revision
    if (!isComplete) return

    isSlow = clock.now() - sentAt > patienceMs
    lacksSince = syncedRevision < tail.revision ? sentAt : undefined
  }

  async function append(before: ArchiveFile, frames: readonly LogFrame[]): Promise<void> {
    const batch = firstBatch(frames.map(({ bytes }) => bytes))
    const { revision } = frames[batch.length - 1]!
    const next = { ...before, revision, sizeBytes: before.sizeBytes + sizeOf(batch) }

    appendsUnderWay++
    await advance(next, () => write('Append', batch)).catch(fail)
    appendsUnderWay--
    proceed()
  }

  /** Appends to the old log go on meanwhile, so the keeper lacks nothing while this takes. */
  async function rebuild(): Promise<void> {
    const checkpoint = await options.checkpoint()
    const queue = [...checkpoint.frames]
    let { revision } = checkpoint

    for (let offsetBytes = 0; !isStopped;) {
      if (!tail.reaches(revision)) {
        throw new KeelsonError('DEADLINE_EXCEEDED', 'the node receives the checkpoint too slowly')
      }

      for (const frame of tail.framesAfter(revision)) {
        queue.push(frame.bytes)
        revision = frame.revision
      }

      const batch = queue.splice(0, firstBatch(queue).length)
      const sizeBytes = offsetBytes + sizeOf(batch)
      if (queue.length === 0) {
        const next = { revision, checkpointBytes: checkpoint.sizeBytes, sizeBytes }
        await advance(next, () => write('Replace', batch, offsetBytes))
        failure = { problem: '', count: 0, retryAt: 0 }
        return
      }

      await write('Stage', batch, offsetBytes)
      offsetBytes = sizeBytes
    }
  }

  function fail(error: unknown): void {
    // The writes behind a failed one fail for that reason alone.
    if (clock.now() < failure.retryAt) return

    const delayMs = Math.min(RETRY.maximumMs, RETRY.initialMs * 2 ** failure.count)
    const problem = errorChain(error)
    failure = { problem, count: failure.count + 1, retryAt: clock.now() + delayMs }
  }

  function proceed(): void {
    if (isStopped) return

    if (appendsUnderWay === 0 && wantedRevision > (sent?.revision ?? 0)) sendTail()

    onProgress()
  }

  function sendTail(): void {
    if (isStopped) return

    // A keeper without room for a new log must not fill its disk with the old one.
    const excess = sent ? excessOf(sent) : 0
    if (sent && (excess >= 2 || !tail.reaches(sent.revision))) sent = undefined

    if ((!sent || excess >= 1) && !isRebuilding && clock.now() >= failure.retryAt) {
      isRebuilding = true
      void rebuild()
        .catch(fail)
        .then(() => {
          isRebuilding = false
          proceed()
        })
    }

    const frames = sent ? tail.framesAfter(sent.revision) : []
    if (sent && frames.length > 0) void append(sent, frames)
  }

  /** The size of a log's transactions, as a multiple of their limit. */
  function excessOf({ checkpointBytes, sizeBytes }: ArchiveFile): number {
    return (sizeBytes - checkpointBytes) / Math.max(options.logBytes, checkpointBytes)
  }

  return {
    get syncedRevision() {
      return syncedRevision
    },
    get sizeBytes() {
      return sent?.sizeBytes ?? 0
    },
    get problem() {
      return failure.problem
    },
    get isRebuilding() {
      return isRebuilding
    },
    isKeepingUp: () => !isSlow && (sent !== undefined || failure.problem === ''),
    lagMs: () => (lacksSince === undefined ? 0 : clock.now() - lacksSince),
    grown() {
      if (syncedRevision < tail.revision) lacksSince ??= clock.now()
    },
    flush() {
      wantedRevision = tail.revision
      if (appendsUnderWay === 0) sendTail()
    },
    flushNow() {
      wantedRevision = tail.revision
      if (unanswered.size < MOST_UNANSWERED) sendTail()
    },
    markSlow() {
      isSlow = true
    },
    answered({ id, refusal }) {
      const waiting = unanswered.get(id)
      unanswered.delete(id)
      if (refusal === '') waiting?.resolve()
      else waiting?.reject(new Error(refusal.slice(0, LONGEST_REFUSAL)))
    },
    stop() {
      isStopped = true
    },
  }
}

function firstBatch(frames: readonly Buffer[]): Buffer[] {
  let count = 0
  for (let sizeBytes = 0; count < frames.length && sizeBytes < BATCH_BYTES; count++) {
    sizeBytes += frames[count]!.length
  }

  return frames.slice(0, count)
}

function sizeOf(frames: readonly Buffer[]): number {
  return frames.reduce((sum, { length }) => sum + length, 0)
}

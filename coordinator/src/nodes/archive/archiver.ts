/**
 * Archives the transactions of one term. It only ever sends what the store has made durable, and no
 * commit waits for it.
 */
import type { ArchiveAnswer, ArchiveFile, ArchiveWrite, Hello } from '@keelson/shared/model'
import { type Clock, createSteadyClock, type Timer } from '@keelson/shared/runtime'
import { findInHistory, positionOf, type StateView } from '../../state/index.ts'
import {
  type Checkpoint,
  createKeyReader,
  createLogTail,
  createSealer,
  type LogTail,
  type Sealer,
  takeCheckpoint,
} from '../../store/archive/index.ts'
import type { DurableTransaction, Pipeline } from '../../store/commit/index.ts'
import type { Store } from '../../store/index.ts'
import { sealPosition } from '../dispatch/index.ts'
import { createKeeperStream, type KeeperStream } from './keeper-stream.ts'
import { chooseKeepers, MAXIMUM_KEEPERS } from './keepers.ts'
import { type ArchiveHealth, archiveStatus, isCurrent } from './status.ts'
import { createWaits } from './waits.ts'

/** The bounds of the archive. */
export interface ArchiveLimits {
  /** The longest that an order or a response waits for keepers. */
  readonly patienceMs: number
  /** A log is renewed when its transactions take this much, and more than its checkpoint. */
  readonly logBytes: number
  /** What the leader holds in memory for keepers that reconnect. At most half of `logBytes`. */
  readonly tailBytes: number
}

export const DEFAULT_ARCHIVE_LIMITS: ArchiveLimits = {
  patienceMs: 250,
  logBytes: 16 * 2 ** 20,
  tailBytes: 8 * 2 ** 20,
}

/** No transaction of the pipeline may be under way. */
export interface ArchiverOptions {
  readonly pipeline: Pick<Pipeline, 'forms' | 'state'>
  readonly store: Pick<Store, 'range'>
  readonly clock: Clock
  readonly limits?: ArchiveLimits | undefined
}

/** The session of a node that can keep an archive. */
export interface KeeperSession {
  readonly hello: Hello
  /** Whether the node may have a history that this coordinator lacks. */
  readonly isHeld: boolean
  send(write: ArchiveWrite): void
}

/** A session as the archiver holds it. */
export interface JoinedSession {
  answered(answer: ArchiveAnswer): void
  leave(): void
}

/** The archive of a term. */
export interface Archiver {
  committed(transaction: DurableTransaction): void
  /** Replaces an earlier session of the node. */
  join(session: KeeperSession): JoinedSession
  /** Calls `send` once an order to the node is covered by the archive, or has waited enough. */
  beforeOrder(node: string, send: () => void): void
  /** Resolves once the transactions so far are archived, or have waited enough. */
  settled(): Promise<void>
  status(): ArchiveHealth
  stop(): void
}

interface Member {
  readonly session: KeeperSession
  /** The log that its Hello described; undefined once it has been written to. */
  file: ArchiveFile | undefined
  hasLog: boolean
  stream?: KeeperStream | undefined
}

/** Transactions that nothing waits for share a write, which spares the keepers' disks. */
const GATHER_MS = 200
const REVIEW_MS = 10_000

/** Starts the archive on the pipeline's present state. */
export function startArchiver(options: ArchiverOptions): Archiver {
  const { limits = DEFAULT_ARCHIVE_LIMITS, pipeline, store } = options
  const { forms, state } = pipeline
  const clock = createSteadyClock(options.clock)
  const stopped = new AbortController()
  const members = new Map<string, Member>()
  let keepers = chooseKeepers(state.nodes.values(), options.clock.now())
  let streams: KeeperStream[] = []

  // The state in memory may be ahead of the transaction that is being archived.
  const keyReader = createKeyReader(forms, state)
  let sealer = newSealer()

  const start = positionOf(state)
  let tail = start && createLogTail(sealer, sealer.mark(start, state.revision), limits.tailBytes)
  let cached: Promise<Checkpoint> | undefined
  let gathering: Timer | undefined
  let reviewing = clock.after(REVIEW_MS, review)
  let lapsedSince: number | undefined

  const waits = createWaits({
    clock,
    patienceMs: limits.patienceMs,
    streams: () => streams,
    keeperCount: () => keepers.length,
  })

  function newSealer(): Sealer {
    return createSealer({
      key: keyReader.key()!,
      clock: options.clock,
      keepers: () => keepers,
      sealPosition: (position) => sealPosition(state, position),
    })
  }

  /** Ends all logs before a transaction that changes the key, which the old key must not read. */
  function followKey({ operations }: DurableTransaction): void {
    const read = operations.filter(
      (one) => one.type === 'put' && keyReader.read(one.key, one.value),
    )
    if (read.length === 0 || sealer.hasKey(keyReader.key()!)) return

    for (const stream of streams) stream.flushNow()
    for (const member of members.values()) member.stream = undefined

    sealer = newSealer()
    tail = undefined
    cached = undefined
  }

  /** Keepers that reconnect together share a checkpoint. */
  async function checkpoint(log: LogTail): Promise<Checkpoint> {
    const earlier = cached
    const usable = earlier && (await earlier.catch(() => undefined))
    if (usable && log.reaches(usable.revision)) return usable

    if (!cached || cached === earlier) {
      cached = takeCheckpoint({ store, forms, sealer, clock, signal: stopped.signal })
    }

    return cached
  }

  function startStream(member: Member, log: LogTail): void {
    member.stream = createKeeperStream({
      ...limits,
      tail: log,
      file: member.file && continuesWith(log, member, state) ? member.file : undefined,
      clock,
      checkpoint: () => checkpoint(log),
      send: member.session.send,
      onProgress: waits.review,
    })

    member.file = undefined
    member.hasLog = true
    member.stream.flush()
  }

  /** Gives a stream to each connected keeper, and to no other node. */
  function assignStreams(): void {
    const before = streams
    streams = keepers.flatMap((node) => {
      const member = members.get(node)
      if (member && !member.stream && !member.session.isHeld && tail) startStream(member, tail)
      return member?.stream ?? []
    })

    for (const stream of before) {
      if (!streams.includes(stream)) stream.stop()
    }

    waits.review()
  }

  function chooseAgain(): void {
    const chosen = chooseKeepers(state.nodes.values(), options.clock.now())
    if (chosen.join() === keepers.join()) return

    for (const node of keepers) {
      const member = members.get(node)
      if (member && !chosen.includes(node)) member.stream = undefined
    }

    keepers = chosen
    cached = undefined
  }

  function deleteFormerLogs(): void {
    if (streams.filter(isCurrent).length <= keepers.length / 2) return

    for (const [node, member] of members) {
      if (!member.hasLog || member.session.isHeld || keepers.includes(node)) continue

      member.hasLog = false
      member.file = undefined
      member.session.send({ id: 0, action: 'Delete', frames: new Uint8Array(), offsetBytes: 0 })
    }
  }

  function review(): void {
    reviewing = clock.after(REVIEW_MS, review)
    if (!streams.some(({ isRebuilding }) => isRebuilding)) cached = undefined

    chooseAgain()
    assignStreams()
    flush()
    deleteFormerLogs()

    const isExpected = tail !== undefined && keepers.length > 0 && !isHeld()
    const hasLapsed = isExpected && !streams.some(isCurrent)
    lapsedSince = hasLapsed ? (lapsedSince ?? options.clock.now()) : undefined
  }

  function flush(): void {
    gathering?.cancel()
    gathering = undefined
    for (const stream of streams) stream.flush()
  }

  function isHeld(): boolean {
    return keepers.some((node) => members.get(node)?.session.isHeld)
  }

  function whenArchived(proceed: () => void): void {
    flush()
    waits.add(tail?.revision ?? 0, proceed)
  }

  return {
    committed(transaction) {
      const { operations, position, revision } = transaction
      if (stopped.signal.aborted) return

      followKey(transaction)
      if (!position) return

      // A checkpoint will have the first transaction with a position, or with a new key.
      if (!tail) {
        tail = createLogTail(sealer, sealer.mark(position, revision), limits.tailBytes)
        return assignStreams()
      }

      tail.add(position, revision, operations)
      for (const stream of streams) stream.grown()

      // A new generation leads to an order. Its transaction travels while that is being prepared.
      if (operations.some(({ key }) => key.startsWith('generation/'))) flush()
      else if (streams.length > 0) gathering ??= clock.after(GATHER_MS, flush)
    },
    join(session) {
      const { archiveFile: file, archivePosition, node } = session.hello
      const member: Member = { session, file, hasLog: archivePosition !== undefined }
      members.set(node, member)
      if (keepers.length < MAXIMUM_KEEPERS) chooseAgain()

      assignStreams()
      return {
        answered: (answer) => member.stream?.answered(answer),
        leave() {
          if (members.get(node) !== member) return

          members.delete(node)
          assignStreams()
        },
      }
    },
    beforeOrder(node, send) {
      whenArchived(() => {
        if (stopped.signal.aborted) return

        // However late its answers are, a keeper then has the transactions of its own orders.
        members.get(node)?.stream?.flushNow()
        send()
      })
    },
    settled: () => new Promise(whenArchived),
    status() {
      const status = archiveStatus({
        hasPositions: tail !== undefined,
        isHeld: isHeld(),
        keepers,
        streamOf: (node) => members.get(node)?.stream,
      })

      return { ...status, lapsedSince: status.recoverable ? undefined : lapsedSince }
    },
    stop() {
      // Keepers that have everything need no checkpoint from the next leader.
      for (const stream of streams) stream.flushNow()
      stopped.abort()
      gathering?.cancel()
      reviewing.cancel()
      members.clear()
      assignStreams()
    },
  }
}

/** Whether the tail continues the node's log without a gap. */
function continuesWith(tail: LogTail, { file, session }: Member, state: StateView): boolean {
  const position = session.hello.archivePosition
  if (!file || !position || findInHistory(state, position) !== 'Contained') return false

  // Sequence numbers and revisions advance together, except where a restore has edited records.
  const isUnedited =
    file.revision - position.sequence === state.revision - positionOf(state)!.sequence

  return isUnedited && tail.reaches(file.revision)
}

/**
 * The main thread's side of the placement worker. The worker has a copy of the records, so queries
 * do not block the coordinator. Only records written since the last query are sent, in small
 * batches.
 */
import { addAbortListener, once } from 'node:events'
import { setImmediate } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { KeelsonError } from '@keelson/shared/errors'
import { createSerialQueue } from '@keelson/shared/runtime'
import type { RecordKind, StateView, Write } from '../state/index.ts'
import type { WorkerReply, WorkerRequest } from './messages.ts'
import { QUERIED_KINDS, type RunPlacementQuery } from './queries.ts'

/** The worker thread, which starts with the first query. */
export interface PlacementWorker {
  /** Takes one question after the other. Raises what the question raises. */
  readonly ask: RunPlacementQuery
  /** Ends it for good; questions under way and later ones raise CANCELLED. */
  close(): void
}

/** Records copied between two turns of others: half a millisecond. A request takes many turns. */
const RECORDS_AT_ONCE = 50
/** Answers kept until something changes: everybody who looks at the same page asks the same. */
const MOST_KEPT = 16
/** The copy takes memory: without a question for this long the thread ends. */
const IDLE_MS = 5 * 60_000

/** Does not start the thread yet. */
export function createPlacementWorker({ idleMs = IDLE_MS } = {}): PlacementWorker {
  let copy: Copy | undefined
  // Tables never forget who follows them, so this outlives copies.
  let news: News | undefined
  let idle: NodeJS.Timeout | undefined
  const kept = new Map<string, unknown>()
  let keptRevision = 0
  const inTurn = createSerialQueue()
  let isOver = false

  const close = () => {
    copy?.close()
    copy = undefined
  }

  async function answer(state: StateView, request: WorkerRequest): Promise<unknown> {
    if (isOver) throw stopping()

    if (state !== news?.state) {
      close()
      kept.clear()
      news = newsOf(state)
    }

    const { revision } = state
    if (revision !== keptRevision) kept.clear()

    keptRevision = revision

    const key = JSON.stringify(request)
    if (kept.has(key)) return kept.get(key)

    clearTimeout(idle)

    const writes = copy ? news.changed() : news.everything()
    copy ??= createCopy()

    try {
      await copy.take(writes, revision)
      const answered = await copy.ask(request)
      if (kept.size < MOST_KEPT) kept.set(key, answered)
      return answered
    } catch (error) {
      // What has raised anything but an answer may be anywhere.
      if (!(error instanceof KeelsonError)) close()
      throw error
    } finally {
      idle = setTimeout(close, idleMs).unref()
    }
  }

  return {
    close() {
      isOver = true
      close()
    },
    ask(state, question, asked, signal) {
      const turn = inTurn(() => {
        signal?.throwIfAborted()
        return answer(state, { question, asked } as WorkerRequest)
      })

      // The compiler does not see that the answer is to this question.
      return (signal ? unlessAborted(turn, signal) : turn) as never
    },
  }
}

function unlessAborted(turn: Promise<unknown>, signal: AbortSignal): Promise<unknown> {
  const { promise, reject } = Promise.withResolvers<never>()
  const listening = addAbortListener(signal, () => reject(signal.reason))
  return Promise.race([turn, promise]).finally(() => listening[Symbol.dispose]())
}

const stopping = () => new KeelsonError('CANCELLED', 'the coordinator is stopping')

/** The thread's copy of a state. */
type Copy = ReturnType<typeof createCopy>

function createCopy() {
  const worker = new Worker(new URL('./worker.ts', import.meta.url))
  worker.unref()

  const end = Promise.withResolvers<never>()
  end.promise.catch(() => undefined)
  worker.once('error', end.reject)
  return {
    async take(writes: readonly Write[], revision: number): Promise<void> {
      for (let start = 0; start < writes.length; start += RECORDS_AT_ONCE) {
        worker.postMessage({ writes: writes.slice(start, start + RECORDS_AT_ONCE), revision })
        await setImmediate()
      }

      worker.postMessage({ writes: [], revision })
    },
    async ask(request: WorkerRequest): Promise<unknown> {
      const reply = once(worker, 'message') as Promise<[WorkerReply]>
      worker.postMessage(request)
      const [{ answered, error }] = await Promise.race([reply, end.promise])
      if (error) throw new KeelsonError(error.code, error.message, error)
      return answered
    },
    close(): void {
      end.reject(stopping())
      void worker.terminate()
    },
  }
}

/** What is written in a state from now on. */
type News = ReturnType<typeof newsOf>

function newsOf(state: StateView) {
  const tables = (QUERIED_KINDS as readonly RecordKind[]).map((kind) => {
    const table = state.table(kind)
    return { kind, table, changed: table.follow!() }
  })

  /** What others refer to comes first and goes last. */
  const writesOf = (idsOf: (of: (typeof tables)[number]) => Iterable<string>) => {
    const writes = tables.flatMap((one) => {
      const { changed, kind, table } = one
      const found = Array.from(idsOf(one), (id) => ({ kind, id, value: table.get(id) }) as Write)
      changed.clear()
      return found
    })

    const removed = writes.filter(({ value }) => value === undefined)
    return [...writes.filter(({ value }) => value !== undefined), ...removed.reverse()]
  }

  return {
    state,
    /** Since this or the other was last called. */
    changed: () => writesOf(({ changed }) => changed),
    everything: () => writesOf(({ table }) => table.sortedIds()),
  }
}

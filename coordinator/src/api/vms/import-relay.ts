/**
 * Hands the chunks of imports from clients to nodes. Nodes open all connections, so they poll. A
 * chunk stays in memory only while its client waits for the result.
 */
import { randomUUID } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import type { ImportChunk, ImportWrite, ImportWriteResult } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'

/** The relay of one term. */
export interface ImportRelay {
  /** Undefined if the node has not answered in time. */
  send(
    target: { readonly node: string; readonly uid: string },
    chunk: ImportChunk,
    signal: AbortSignal,
  ): Promise<ImportWriteResult | undefined>
  /** The node's next chunk; undefined if none has come for a while. */
  take(node: string, signal: AbortSignal): Promise<ImportWrite | undefined>
  /** Ignores a result that no client waits for. */
  answer(node: string, result: ImportWriteResult): void
}

interface PendingWrite {
  readonly node: string
  readonly write: ImportWrite
  isTaken: boolean
}

const WRITE_TIMEOUT_MS = 60_000
const POLL_MS = 20_000
const MAX_WRITES_PER_DISK = 16

/** Creates an empty relay. */
export function createImportRelay(clock: Clock): ImportRelay {
  const pending = new Set<PendingWrite>()
  const events = new EventEmitter().setMaxListeners(0)

  /** The event's arguments; undefined after the timeout or the end of the call. */
  async function next(
    event: string,
    timeoutMs: number,
    call: AbortSignal,
  ): Promise<unknown[] | undefined> {
    const timeout = new AbortController()
    const timer = clock.after(timeoutMs, () => timeout.abort())
    const signal = AbortSignal.any([call, timeout.signal])
    const values = await once(events, event, { signal }).catch(() => undefined)
    timer.cancel()
    return values
  }

  return {
    async send({ node, uid }, chunk, signal) {
      if (
        [...pending].filter(({ write }) => write.volumeUid === uid).length >= MAX_WRITES_PER_DISK
      ) {
        throw new KeelsonError(
          'RESOURCE_EXHAUSTED',
          `a disk takes at most ${MAX_WRITES_PER_DISK} chunks at a time`,
        )
      }

      const id = randomUUID()
      const entry: PendingWrite = { node, write: { id, volumeUid: uid, chunk }, isTaken: false }
      pending.add(entry)
      events.emit(`chunk ${node}`)

      const values = await next(`result ${node} ${id}`, WRITE_TIMEOUT_MS, signal)
      pending.delete(entry)
      return values?.[0] as ImportWriteResult | undefined
    },
    async take(node, signal) {
      const endAt = clock.now() + POLL_MS
      while (!signal.aborted) {
        const entry = [...pending].find((one) => one.node === node && !one.isTaken)
        if (entry) {
          entry.isTaken = true
          return entry.write
        }

        if (!(await next(`chunk ${node}`, Math.max(0, endAt - clock.now()), signal))) break
      }

      return undefined
    },
    answer: (node, result) => void events.emit(`result ${node} ${result.id}`, result),
  }
}

/** Hands the chunks of imports from clients to nodes, and limits how many are in memory. */
import { randomUUID } from 'node:crypto'
import type { ImportWrite, ImportWriteResult } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import { createPollRelay } from '../../nodes/relay/index.ts'

/** The relay of one term. */
export interface ImportRelay {
  /** Undefined if the node has not answered in time. */
  send(
    target: { readonly node: string; readonly uid: string; readonly session: string },
    work: Pick<ImportWrite, 'chunk'> | Pick<ImportWrite, 'hashedRange'>,
    signal: AbortSignal,
  ): Promise<ImportWriteResult | undefined>
  /** The node's next chunk; undefined if none has come for a while. */
  take(node: string, signal: AbortSignal): Promise<ImportWrite | undefined>
  /** Ignores a result that no client waits for. */
  answer(node: string, result: ImportWriteResult): void
}

const WRITE_TIMEOUT_MS = 60_000
const MAX_WRITES_PER_DISK = 16

/** Creates an empty relay. */
export function createImportRelay(clock: Clock): ImportRelay {
  const { answer, send, take, unanswered } = createPollRelay<ImportWrite, ImportWriteResult>(
    clock,
    WRITE_TIMEOUT_MS,
  )

  return {
    async send({ node, session, uid }, work, signal) {
      if (unanswered().filter(({ volumeUid }) => volumeUid === uid).length >= MAX_WRITES_PER_DISK) {
        throw new KeelsonError(
          'RESOURCE_EXHAUSTED',
          `a disk takes at most ${MAX_WRITES_PER_DISK} chunks at a time`,
        )
      }

      const write = { chunk: undefined, hashedRange: undefined, ...work }
      return send(node, { id: randomUUID(), volumeUid: uid, session, ...write }, signal)
    },
    take,
    answer,
  }
}

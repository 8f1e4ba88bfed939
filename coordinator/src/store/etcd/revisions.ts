/**
 * Maps the store's own revisions to etcd's, through the history of the key that every commit
 * updates (the writer record).
 */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { KVService } from '@keelson/shared/etcd-api'
import type { EtcdClient } from './client.ts'
import {
  decodeWriterRecord,
  type EtcdKeyLayout,
  rangeRequest,
  type WriterRecord,
} from './transactions.ts'

/** The writer's record as of one revision of etcd. */
export interface WriterAtRevision {
  /** Etcd's revision. */
  readonly at: number
  readonly writer: WriterRecord
}

/** Reads the writer's record, the newest or an older one. Raises OUT_OF_RANGE if that is gone. */
export async function readWriter(
  client: EtcdClient,
  layout: EtcdKeyLayout,
  at = 0,
): Promise<WriterAtRevision> {
  const request = rangeRequest(layout.writer, { revision: BigInt(at) })
  const { header, kvs } = await client.call(KVService.range, request)
  return { at: at || Number(header?.revision ?? 0n), writer: decodeWriterRecord(kvs[0]) }
}

/**
 * Etcd's revision that made `revision` of the store, or the next one if that is still to come.
 * Raises OUT_OF_RANGE (reason `etcdCompactedError`) when it is not kept any more.
 */
export async function findEtcdRevision(
  client: EtcdClient,
  layout: EtcdKeyLayout,
  revision: number,
): Promise<number> {
  const newest = await readWriter(client, layout)
  if (revision > newest.writer.revision) return newest.at + 1

  // The first moment, of those that are kept, at which the store had come so far.
  let [from, to] = [0, newest.at]
  while (to - from > 1) {
    const middle = Math.floor((from + to) / 2)
    const moment = await readWriter(client, layout, middle).catch((error) => {
      if (!isCode(error, 'OUT_OF_RANGE')) throw error
    })
    if (moment !== undefined && moment.writer.revision >= revision) to = middle
    else from = middle
  }

  // Only the preceding etcd revision proves that nothing is missing. A lagging member answers as if
  // newer revisions were compacted, which makes the search overshoot.
  if (from > 0) {
    const before = await readWriter(client, layout, from).catch((cause) => {
      if (!isCode(cause, 'OUT_OF_RANGE')) throw cause
      throw etcdCompactedError(revision, cause)
    })
    if (before.writer.revision >= revision) throw etcdCompactedError(revision)
  }

  return to
}

/** The error for changes that are not kept any more. */
export function etcdCompactedError(revision: number, cause?: unknown): KeelsonError {
  const message = `changes from revision ${revision} have been compacted`
  return new KeelsonError('OUT_OF_RANGE', message, { reason: 'compacted', cause })
}

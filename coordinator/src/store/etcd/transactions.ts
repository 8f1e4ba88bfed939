/**
 * Encodes store transactions as etcd requests, and decodes the results. Pure. etcd commits a few
 * hundred requests per second whatever their size, so waiting transactions are batched. Every
 * request also updates the *writer* record, conditional on its version. A late, abandoned request
 * therefore does nothing, one whose response was lost is recognized by its mark, and a new leader
 * fences the old one however long it was paused. The store has its own revisions, one per
 * transaction, because etcd's count other clients' writes and are shared by a batch. They prefix
 * each value, and are in the writer record.
 */
import type {
  Compare,
  KeyValue as EtcdRecord,
  RangeRequest,
  RequestOp,
  ResponseOp,
  TxnRequest,
} from '@keelson/shared/etcd-api'
import {
  ITEM_OVERHEAD_BYTES,
  type KeyValue,
  MAX_TRANSACTION_BYTES,
  MAX_TRANSACTION_ITEMS,
  nextRevision,
  type Operation,
  type Transaction,
} from '../store.ts'

/** The record that every request writes. */
export interface WriterRecord {
  /** How often it was written; 0 if it is not there. */
  readonly version: number
  /** Revision of the newest transaction. */
  readonly revision: number
  /** Names the request that wrote it last. */
  readonly mark: string
  /** Records that request removed, with the revision they went at. */
  readonly removed: Readonly<Record<string, number>>
}

/** Where the store's keys are in etcd. */
export interface EtcdKeyLayout {
  /** What comes before the key of every record. */
  readonly records: string
  /** The writer's key; it comes after all records. */
  readonly writer: string
}

/** The keys of a store below a prefix. */
export function etcdKeyLayout(prefix: string): EtcdKeyLayout {
  return { records: `${prefix}/records/`, writer: `${prefix}/writer` }
}

/** The first key after all that begin with a text. */
export function prefixRangeEnd(prefix: string): Buffer {
  const end = Buffer.from(prefix)
  // Prefixes are printable ASCII, so the last byte can always be raised.
  end[end.length - 1]! += 1
  return end
}

/**
 * Whether something has to be read before the transaction: a record that it guards, or whether what
 * it removes is there, since a transaction that changes nothing has no revision.
 */
export function needsReadFirst({ guards, operations }: Transaction): boolean {
  return guards.length > 0 || !operations.some(({ type }) => type === 'put')
}

/** How many of the transactions can share one request. */
export function countBatchable(transactions: readonly Transaction[]): number {
  if (transactions.slice(0, 1).some(needsReadFirst)) return 1

  const bytes = new Map<string, number>()
  let total = 0
  for (const [index, transaction] of transactions.entries()) {
    for (const operation of transaction.operations) {
      const size = bytesOf(operation)
      total += size - (bytes.get(operation.key) ?? 0)
      bytes.set(operation.key, size)
    }

    const isLarge = bytes.size > MAX_TRANSACTION_ITEMS || total > MAX_TRANSACTION_BYTES
    if (index > 0 && (isLarge || needsReadFirst(transaction))) return index
  }

  return transactions.length
}

function bytesOf(operation: Operation): number {
  const value = operation.type === 'put' ? operation.value : ''
  return ITEM_OVERHEAD_BYTES + operation.key.length + Buffer.byteLength(value)
}

/**
 * One request for all, and the writer's record as it leaves it. What several of them write is
 * written once, as the last one leaves it: etcd refuses a request that writes a record twice.
 */
export function encodeBatchRequest(
  layout: EtcdKeyLayout,
  transactions: readonly Transaction[],
  writer: WriterRecord,
  mark: string,
): { readonly request: TxnRequest; readonly next: WriterRecord } {
  const last = new Map<string, { readonly operation: Operation; readonly revision: number }>()
  let { revision } = writer
  for (const transaction of transactions) {
    revision = nextRevision(revision, transaction)

    for (const operation of transaction.operations) {
      // A record goes once, at the first revision that removes it.
      if (operation.type === 'delete' && last.get(operation.key)?.operation.type === 'delete') {
        continue
      }

      // In the order of the last writes.
      last.delete(operation.key)
      last.set(operation.key, { operation, revision })
    }
  }

  const removed: Record<string, number> = {}
  const steps = [...last.values()].map(({ operation, revision }): RequestOp => {
    const key = Buffer.from(layout.records + operation.key)
    if (operation.type === 'put') return putStep(key, Buffer.from(`${revision} ${operation.value}`))

    removed[operation.key] = revision
    return { request: { $case: 'requestDeleteRange', value: { key, rangeEnd: NOTHING } } }
  })

  const next = { version: writer.version + 1, revision, mark, removed }
  return { request: fencedRequest(layout, writer, next, steps), next }
}

/** Runs the steps and updates the writer record, unless another writer has changed it. */
export function fencedRequest(
  layout: EtcdKeyLayout,
  writer: WriterRecord,
  { mark, removed, revision }: WriterRecord,
  steps: readonly RequestOp[],
): TxnRequest {
  const key = Buffer.from(layout.writer)
  const value = Buffer.from(JSON.stringify({ revision, mark, removed }))
  return {
    compare: [compareVersion(layout.writer, writer.version)],
    success: [...steps, putStep(key, value)],
    failure: [readStep(key)],
  }
}

const NOTHING = Buffer.alloc(0)

/** Writes a record; with a lease, it goes when that ends. */
export function putStep(key: Buffer, value: Buffer, lease = 0n): RequestOp {
  return { request: { $case: 'requestPut', value: { key, value, lease } } }
}

/** Asks for one record as it is now; `change` asks for more, or for something older. */
export function rangeRequest(
  key: Buffer | string,
  change: Partial<Omit<RangeRequest, 'key'>> = {},
): RangeRequest {
  const flags = { countOnly: false, serializable: false }
  const newest = { rangeEnd: NOTHING, limit: 0n, revision: 0n, ...flags }
  return { key: typeof key === 'string' ? Buffer.from(key) : key, ...newest, ...change }
}

/** Reads a record. */
export function readStep(key: Buffer): RequestOp {
  return { request: { $case: 'requestRange', value: rangeRequest(key) } }
}

/** What `readStep` found; undefined if there is no such record. */
export function recordRead(result: ResponseOp | undefined): EtcdRecord | undefined {
  const { response } = result ?? {}
  return response?.$case === 'responseRange' ? response.value.kvs[0] : undefined
}

/** Demands that a record was written exactly so many times. */
export function compareVersion(key: string, version: number): Compare {
  const targetUnion = { $case: 'version', value: BigInt(version) } as const
  return { result: 0, target: 0, key: Buffer.from(key), targetUnion }
}

/** The writer's record as etcd has it; one that was never written if there is none. */
export function decodeWriterRecord(record: EtcdRecord | undefined): WriterRecord {
  if (record === undefined) return { version: 0, revision: 0, mark: '', removed: {} }

  const { mark, removed, revision } = JSON.parse(record.value.toString('utf8'))
  return { version: Number(record.version), revision, mark, removed }
}

/** A record as etcd has it. */
export function decodeRecord({ key, value }: EtcdRecord, { records }: EtcdKeyLayout): KeyValue {
  const text = value.toString('utf8')
  const end = text.indexOf(' ')
  return {
    key: key.toString('latin1').slice(records.length),
    value: text.slice(end + 1),
    modRevision: Number(text.slice(0, end)),
  }
}

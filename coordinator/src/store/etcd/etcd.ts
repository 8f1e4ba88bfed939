/**
 * The etcd store engine. etcd provides ordering, history and snapshots; this code queues commits
 * and resolves requests whose response was lost.
 */
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { KVService, type RangeResponse, type TxnRequest } from '@keelson/shared/etcd-api'
import { backoffMs, type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import { createGroupCommit, type TransactionOutcome } from '../group-commit.ts'
import {
  checkKey,
  checkPrefix,
  nextRevision,
  type Page,
  type Store,
  type Transaction,
} from '../store.ts'
import { type EtcdClient, isTransientEtcdError } from './client.ts'
import { readMembership } from './members.ts'
import {
  firstPageRange,
  INITIAL_PAGE_RECORDS,
  MAX_PAGE_RECORDS,
  nextPageRange,
  type PageRange,
} from './pages.ts'
import { etcdCompactedError, findEtcdRevision, readWriter } from './revisions.ts'
import {
  countBatchable,
  decodeRecord,
  decodeWriterRecord,
  encodeBatchRequest,
  etcdKeyLayout,
  fencedRequest,
  needsReadFirst,
  prefixRangeEnd,
  rangeRequest,
  readStep,
  recordRead,
  type WriterRecord,
} from './transactions.ts'

/** What a store over etcd needs besides its client, which it does not close. */
export interface EtcdStoreOptions {
  readonly clock: Clock
  readonly rng: Rng
  /** How long a commit is retried while etcd is leaderless or unreachable; 15 s by default. */
  readonly patienceMs?: number
  /** Maximum records per page of `range`; by default as many as fit in 4 MiB. */
  readonly pageRecords?: number
  /** Whether to fence other writers at once, even before the first commit. */
  readonly takeOver?: boolean
}

export interface EtcdStore extends Store {
  /** Discards etcd's history up to `revision`. Raises OUT_OF_RANGE past the newest revision. */
  compact(revision: number): Promise<void>
}

const LARGE_PAGE = { timeoutMs: 10_000 }
const RETRY = { initialMs: 20, maximumMs: 500 }

/** Opens the store that is there, or an empty one. Raises what etcd says if it cannot be read. */
export async function openEtcdStore(
  client: EtcdClient,
  options: EtcdStoreOptions,
): Promise<EtcdStore> {
  const { clock, rng, patienceMs = 15_000, pageRecords = MAX_PAGE_RECORDS } = options
  const layout = etcdKeyLayout(client.prefix)
  const own = rng.hex(16)
  let requests = 0
  let isClosed = false
  let compactedRevision = 0
  let { writer } = await insist(() => readWriter(client, layout))
  while (options.takeOver && writer.mark !== own) {
    const next = { ...writer, version: writer.version + 1, mark: own, removed: {} }
    const found = await send(fencedRequest(layout, writer, next, []))
    writer = found ?? next
  }

  const queue = createGroupCommit({
    revision: writer.revision,
    gather: () => new Promise((resolve) => setImmediate(resolve)),
    fitting: countBatchable,
    write,
  })

  async function write(group: readonly Transaction[]): Promise<readonly TransactionOutcome[]> {
    const known = needsReadFirst(group[0]!) ? await look(group[0]!) : undefined
    if (known) return [known]

    let { revision } = writer
    const { next, request } = encodeBatchRequest(layout, group, writer, `${own}/${++requests}`)
    const found = await send(request)
    // An earlier try whose answer was lost had its effect.
    if (found && found.mark !== next.mark) throw takenOver(client)

    writer = next
    return group.map((transaction) => {
      revision = nextRevision(revision, transaction)
      return { type: 'committed', revision }
    })
  }

  /** The outcome of a transaction that does not get as far as writing. */
  async function look({
    guards,
    operations,
  }: Transaction): Promise<TransactionOutcome | undefined> {
    const keys = [...guards, ...operations].map(({ key }) => Buffer.from(layout.records + key))
    const { responses } = await insist(() =>
      client.call(KVService.txn, { compare: [], success: keys.map(readStep), failure: [] }),
    )

    const records = responses.map(recordRead)
    for (const [guard, { modRevision }] of guards.entries()) {
      const record = records[guard]
      const actual = record ? decodeRecord(record, layout).modRevision : 0
      if (actual !== modRevision) return { type: 'conflict', guard, modRevision: actual }
    }

    const changes = operations.some(
      ({ type }, index) => type === 'put' || records[guards.length + index] !== undefined,
    )

    return changes ? undefined : { type: 'committed', revision: writer.revision }
  }

  /** Sends until etcd has answered; resolves to the writer it found if that is another one. */
  async function send(request: TxnRequest): Promise<WriterRecord | undefined> {
    const { responses, succeeded } = await insist(() => client.call(KVService.txn, request))
    return succeeded ? undefined : decodeWriterRecord(recordRead(responses[0]))
  }

  async function insist<T>(call: () => Promise<T>): Promise<T> {
    const giveUpAt = clock.now() + patienceMs
    for (let failures = 0; ;) {
      try {
        return await call()
      } catch (error) {
        if (!isTransientEtcdError(error) || clock.now() >= giveUpAt) throw error

        await sleep(clock, backoffMs(++failures, RETRY, rng))
      }
    }
  }

  const rangeOf = (key: string, change: Parameters<typeof rangeRequest>[1] = {}, limits = {}) =>
    insist(() => client.call(KVService.range, rangeRequest(key, change), limits))

  function assertOpen(): void {
    if (queue.failure) throw queue.failure
  }

  return {
    get revision() {
      return queue.revision
    },
    commit: (transaction) => queue.commit(transaction),
    async get(key) {
      checkKey(key)
      assertOpen()
      const { kvs } = await rangeOf(layout.records + key)
      return kvs[0] && decodeRecord(kvs[0], layout)
    },
    async *range(prefix): AsyncGenerator<Page> {
      checkPrefix(prefix)
      assertOpen()

      const { at, writer: then } = await insist(() => readWriter(client, layout))
      const { revision } = then
      const read = (span: PageRange): Promise<RangeResponse> =>
        rangeOf(
          span.key,
          { rangeEnd: Buffer.from(span.end), limit: BigInt(span.limit), revision: BigInt(at) },
          span.limit > INITIAL_PAGE_RECORDS ? LARGE_PAGE : {},
        ).catch((error) => {
          if (isCode(error, 'OUT_OF_RANGE')) throw etcdCompactedError(revision, error)

          // Records are small, but for a few; a page of those alone is too large for one answer.
          if (span.limit === 1 || !isCode(error, 'RESOURCE_EXHAUSTED')) throw error
          return read({ ...span, limit: Math.ceil(span.limit / 8) })
        })

      const whole = firstPageRange(layout, prefix, pageRecords)
      let span: PageRange | undefined = whole
      for (let next = read(whole); span;) {
        const page: RangeResponse = await next
        const { kvs } = page
        assertOpen()
        if (span === whole && kvs.length === 0) yield { revision, records: [] }

        span = nextPageRange(layout, whole, span, page, pageRecords)

        // It comes while this page is taken in.
        if (span) next = read(span)

        next.catch(() => undefined)

        // In parts: texts that wait long for their turn are moved about by the garbage collector.
        for (let from = 0; from < kvs.length; from += INITIAL_PAGE_RECORDS) {
          const part = kvs.slice(from, from + INITIAL_PAGE_RECORDS)
          yield { revision, records: part.map((record) => decodeRecord(record, layout)) }
        }
      }
    },
    async compact(revision) {
      assertOpen()
      if (revision <= compactedRevision) return

      if (revision > queue.revision) {
        throw new KeelsonError('OUT_OF_RANGE', `revision ${revision} is in the future`)
      }

      // What travelled with the next revision has to stay.
      const at = (await insist(() => findEtcdRevision(client, layout, revision + 1))) - 1
      await insist(() => client.call(KVService.compact, { revision: BigInt(at) })).catch(
        (error) => {
          // An earlier try whose answer was lost had its effect.
          if (!isCode(error, 'OUT_OF_RANGE')) throw error
        },
      )
      compactedRevision = revision
    },
    async status() {
      // A failed store still reports the cause.
      if (isClosed) assertOpen()

      const [{ count }, membership] = await Promise.all([
        rangeOf(layout.records, { rangeEnd: prefixRangeEnd(layout.records), countOnly: true }),
        readMembership(client),
      ])

      return {
        engine: 'etcd',
        location: client.location,
        revision: queue.revision,
        keys: Number(count),
        sizeBytes: Math.max(...membership.members.map(({ sizeBytes }) => sizeBytes)),
        ...membership,
        ...(queue.failure && { failure: errorChain(queue.failure) }),
      }
    },
    async close() {
      isClosed = true
      await queue.close()
    },
  }
}

function takenOver(client: EtcdClient): KeelsonError {
  return new KeelsonError('UNAVAILABLE', `another coordinator writes to ${client.location} now`)
}

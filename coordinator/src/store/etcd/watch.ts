/** An etcd watch that resumes when its connection breaks. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type Event, WatchService } from '@keelson/shared/etcd-api'
import { backoffMs, type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import type { Change } from '../store.ts'
import type { EtcdClient } from './client.ts'
import { etcdCompactedError, findEtcdRevision } from './revisions.ts'
import {
  decodeRecord,
  decodeWriterRecord,
  type EtcdKeyLayout,
  prefixRangeEnd,
} from './transactions.ts'

/** What to follow. */
export interface FollowOptions {
  readonly fromRevision: number
  /** Ends it. */
  readonly signal: AbortSignal
  readonly layout: EtcdKeyLayout
  readonly clock: Clock
  readonly rng: Rng
}

/** What one request made durable. Etcd never divides it. */
export interface Commit {
  /** Revision of the store after it. */
  readonly revision: number
  readonly changes: readonly Change[]
}

const RETRY = { initialMs: 50, maximumMs: 1_000 }

/**
 * Everything that happens from a revision on, also requests without any change that is left. Raises
 * OUT_OF_RANGE (reason `etcdCompactedError`) when that is not kept any more.
 */
export async function* followEtcd(
  client: EtcdClient,
  { clock, fromRevision, layout, rng, signal }: FollowOptions,
): AsyncGenerator<Commit> {
  let next = fromRevision
  for (let failures = 0; !signal.aborted;) {
    try {
      const startRevision = BigInt(await findEtcdRevision(client, layout, next))
      // The writer's record comes along: it knows at which revision records were removed.
      const range = { key: Buffer.from(layout.records), rangeEnd: prefixRangeEnd(layout.writer) }
      const value = { ...range, startRevision }
      const request = { requestUnion: { $case: 'createRequest', value } } as const
      for await (const answer of client.follow(WatchService.watch, request, signal)) {
        failures = 0
        if (answer.compactRevision > 0n) throw etcdCompactedError(next)
        if (answer.canceled) throw new KeelsonError('UNAVAILABLE', answer.cancelReason)

        for (const events of Map.groupBy(answer.events, ({ kv }) => kv!.modRevision).values()) {
          const { changes, revision } = commitOf(events, layout)
          if (revision < next) continue

          yield { revision, changes: changes.filter((change) => change.revision >= next) }
          next = revision + 1
        }
      }
    } catch (error) {
      if (signal.aborted) return
      if (isCode(error, 'OUT_OF_RANGE')) throw error

      await sleep(clock, backoffMs(++failures, RETRY, rng), signal).catch(() => undefined)
    }
  }
}

function commitOf(events: readonly Event[], layout: EtcdKeyLayout): Commit {
  const isWriter = ({ kv }: Event) => kv!.key.toString('latin1') === layout.writer
  const { removed, revision } = decodeWriterRecord(events.find(isWriter)?.kv)
  const changes = events.flatMap((event): Change[] => {
    if (isWriter(event)) return []

    const { key, modRevision, value } = decodeRecord(event.kv!, layout)
    if (event.type === 0) return [{ revision: modRevision, key, value }]
    return [{ revision: removed[key] ?? 0, key, value: undefined }]
  })

  return { revision, changes }
}

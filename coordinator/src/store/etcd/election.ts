/**
 * Leader election on etcd. The leader's record has a lease, so a dead leader is replaced when that
 * expires. The election only decides which coordinator tries to write; `transactions.ts` guarantees
 * a single writer.
 */

import { isCode, KeelsonError } from '@keelson/shared/errors'
import { KVService, LeaseService, WatchService } from '@keelson/shared/etcd-api'
import { backoffMs, type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import { type EtcdClient, type EtcdOptions, isTransientEtcdError } from './client.ts'
import { startLeaseThread, tryRenewLease, waitForPendingInput } from './lease.ts'
import { createLeaseLength, type LeaseLength } from './lease-length.ts'
import { compareVersion, putStep, rangeRequest, readStep, recordRead } from './transactions.ts'

/** What a coordinator stands for election with. */
export interface ElectionOptions {
  readonly clock: Clock
  readonly rng: Rng
  /** How others, and people, know the candidate: its address. */
  readonly name: string
  /** How long a leader that says nothing stays leader; etcd takes 2 s at least, and whole ones. */
  readonly leaseMs?: number
  /**
   * The etcd options for a thread that also renews the lease; by default there is no such thread.
   */
  readonly etcd?: EtcdOptions
  /** Asked each time before it stands; what it raises ends the campaign. */
  readonly checkEligible?: () => Promise<void>
  /** Called with the leader that this candidate is waiting for. */
  readonly onWaiting?: (leader: string) => void
  /** Called once when etcd is unreachable; retries continue until it responds. */
  readonly onError?: (error: unknown) => void
}

/** The right to lead, until `lost` aborts. */
export interface Leadership {
  /** Aborts with the reason when the lease was not renewed in time. */
  readonly lost: AbortSignal
  /** Whether the lease holds by the clock: a process that slept knows before `lost` aborts. */
  isHeld(): boolean
  /** Lets the next one lead at once. */
  resign(): Promise<void>
}

const RETRY = { initialMs: 100, maximumMs: 1_000 }
/** How often one that stands by asks whether anybody leads. */
const ASKING_MS = 1_000

/** Resolves once this coordinator leads; until then it waits for the one that does. */
export async function campaign(
  client: EtcdClient,
  options: ElectionOptions,
  signal: AbortSignal,
  length: LeaseLength = createLeaseLength(options.clock, options.leaseMs),
): Promise<Leadership> {
  const { clock, onError, onWaiting, rng } = options
  let waitsFor = ''
  for (let failures = 0; ;) {
    signal.throwIfAborted()

    try {
      await options.checkEligible?.()
      const leadership = await stand(client, options, length)
      if (typeof leadership !== 'string') return leadership
      if (leadership !== waitsFor) onWaiting?.(leadership)

      waitsFor = leadership
      failures = 0
      await untilVacant(client, clock, signal)
    } catch (error) {
      signal.throwIfAborted()

      // etcd answers NOT_FOUND if the lease expired before the leader key was written.
      if (isCode(error, 'NOT_FOUND')) length.expired()
      else if (!isTransientEtcdError(error)) throw error
      if (failures === 0) onError?.(error)

      await sleep(clock, backoffMs(++failures, RETRY, rng), signal)
    }
  }
}

const keyOf = ({ prefix }: EtcdClient) => `${prefix}/leader`

/** The current leader; undefined if there is none. */
export async function findLeader(client: EtcdClient): Promise<string | undefined> {
  const { kvs } = await client.call(KVService.range, rangeRequest(keyOf(client)))
  return kvs[0]?.value.toString('utf8')
}

/** Becomes the leader if there is none; otherwise resolves to the leader's name. */
async function stand(
  client: EtcdClient,
  options: ElectionOptions,
  length: LeaseLength,
): Promise<Leadership | string> {
  const { clock, name } = options
  const leaseMs = length.nextMs()
  const askedAt = clock.now()
  const seconds = BigInt(Math.ceil(leaseMs / 1_000))
  const { ID: lease } = await client.call(LeaseService.leaseGrant, { TTL: seconds, ID: 0n })
  const key = Buffer.from(keyOf(client))
  const { responses, succeeded } = await client.call(KVService.txn, {
    compare: [compareVersion(keyOf(client), 0)],
    success: [putStep(key, Buffer.from(name), lease)],
    failure: [readStep(key)],
  })

  const resign = async () => {
    await client.call(LeaseService.leaseRevoke, { ID: lease }).catch(() => undefined)
  }

  if (succeeded) {
    const leadership = hold(client, lease, { ...options, leaseMs, askedAt, resign })
    leadership.lost.addEventListener('abort', length.expired)
    return leadership
  }

  await resign()
  return recordRead(responses[0])?.value.toString('utf8') ?? ''
}

/** Renews the lease again and again, and says when that did not work for all of it. */
function hold(
  client: EtcdClient,
  lease: bigint,
  options: ElectionOptions & {
    readonly leaseMs: number
    readonly askedAt: number
    readonly resign: () => Promise<void>
  },
): Leadership {
  const { askedAt, clock, etcd, leaseMs, resign } = options
  const lost = new AbortController()
  const ended = new AbortController()

  // Etcd counts from when it heard us, which is later; so this side is always the first to know.
  let validUntil = askedAt + leaseMs
  const thread = etcd && startLeaseThread({ etcd, lease, leaseMs })
  const leftMs = () => Math.max(validUntil - clock.now(), thread ? leaseMs - thread.ageMs() : 0)

  const renew = async () => {
    while (!ended.signal.aborted && !lost.signal.aborted) {
      await sleep(clock, leaseMs / 4, ended.signal)
      thread?.beat()
      const sentAt = clock.now()
      if (await tryRenewLease(client, lease, leaseMs / 4, ended.signal)) {
        validUntil = sentAt + leaseMs
      }
    }
  }

  const watch = async () => {
    while (!ended.signal.aborted) {
      if (leftMs() <= 0) await waitForPendingInput()

      const left = leftMs()
      if (left <= 0) {
        lost.abort(new KeelsonError('UNAVAILABLE', `the leader lease was lost after ${leaseMs} ms`))
        return thread?.stop()
      }

      await sleep(clock, left, ended.signal)
    }
  }

  renew().catch(() => undefined)
  watch().catch(() => undefined)
  return {
    lost: lost.signal,
    isHeld: () => clock.now() < validUntil || leftMs() > 0,
    async resign() {
      ended.abort()
      await Promise.all([thread?.stop(), resign()])
    },
  }
}

/**
 * Waits until the leader's record is deleted. A watch fires at once, unless its etcd member died
 * with the leader, so this also polls.
 */
async function untilVacant(client: EtcdClient, clock: Clock, signal: AbortSignal): Promise<void> {
  const done = new AbortController()
  const either = AbortSignal.any([signal, done.signal])
  try {
    await Promise.race([watchLeader(client, either), askForLeader(client, clock, either)])
  } finally {
    done.abort()
  }
}

async function askForLeader(client: EtcdClient, clock: Clock, signal: AbortSignal): Promise<void> {
  do await sleep(clock, ASKING_MS, signal)
  while ((await findLeader(client)) !== undefined)
}

async function watchLeader(client: EtcdClient, signal: AbortSignal): Promise<void> {
  const key = Buffer.from(keyOf(client))
  const value = { key, rangeEnd: Buffer.alloc(0), startRevision: 0n }
  const request = { requestUnion: { $case: 'createRequest', value } } as const
  for await (const { created, events } of client.follow(WatchService.watch, request, signal)) {
    if (events.some(({ type }) => type === 1)) return

    // It may have gone before the watch began.
    if (created && (await findLeader(client)) === undefined) return
  }
}

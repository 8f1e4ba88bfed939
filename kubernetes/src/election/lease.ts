/**
 * Acquires and renews a Kubernetes Lease, following client-go's leader election protocol. A
 * candidate takes over a Lease that it has seen unchanged for the lease duration, so the nodes'
 * clocks need not agree. The leader gives up earlier than that if it cannot renew.
 */
import { ifFound, isCode, KeelsonError } from '@keelson/shared/errors'
import { type Clock, sleep } from '@keelson/shared/runtime'
import {
  type Connection,
  collectionPath,
  type KubeObject,
  type ObjectKind,
  pathOfKey,
} from '../api-server/index.ts'

const LEASES: ObjectKind = {
  apiVersion: 'coordination.k8s.io/v1',
  kind: 'Lease',
  plural: 'leases',
  namespaced: true,
}

const DURATION_SECONDS = 15
const RENEW_DEADLINE_MS = 10_000
const RETRY_MS = 2_000
/** Leaves time for a second attempt before the renew deadline. */
const REQUEST_TIMEOUT_MS = 5_000

interface Lease extends KubeObject {
  readonly spec?: {
    readonly holderIdentity?: string
    readonly leaseDurationSeconds?: number
    readonly renewTime?: string
  }
}

/** One replica's part in an election. */
export interface Candidate {
  readonly connection: Pick<Connection, 'ask'>
  readonly clock: Clock
  /** The Lease, as "namespace/name". */
  readonly lease: string
  /** Unique to this process. */
  readonly identity: string
  /** Called for each failed request, which is retried. */
  onError(error: unknown): void
}

/** A Lease that this process holds and renews. */
export interface Leadership {
  /** Resolves with the cause when the holder must stop acting at once. */
  readonly lost: Promise<KeelsonError>
  /** Lets another replica take over without waiting for the Lease to expire. */
  release(): Promise<void>
}

/** Waits until the candidate is the leader; undefined if `signal` aborts first. */
export async function acquireLease(
  candidate: Candidate,
  signal: AbortSignal,
): Promise<Leadership | undefined> {
  const { clock, identity, onError } = candidate
  let seen = { version: '', at: 0 }

  const isAvailable = (lease: Lease | undefined): boolean => {
    const { holderIdentity, leaseDurationSeconds = DURATION_SECONDS } = lease?.spec ?? {}
    if (!lease || !holderIdentity || holderIdentity === identity) return true

    const version = lease.metadata.resourceVersion ?? ''
    if (version !== seen.version) seen = { version, at: elapsedMs(clock) }
    return elapsedMs(clock) - seen.at >= leaseDurationSeconds * 1_000
  }

  while (!signal.aborted) {
    try {
      const lease = await read(candidate)
      // The holder of a deleted Lease may still be acting, and will recreate it.
      const current = lease ?? (seen.version === '' ? undefined : DELETED)
      if (isAvailable(current)) return hold(candidate, await write(candidate, lease, identity))
    } catch (error) {
      if (!isCode(error, 'ABORTED') && !isCode(error, 'ALREADY_EXISTS')) onError(error)
    }

    await sleep(clock, RETRY_MS, signal).catch(() => undefined)
  }

  return undefined
}

const DELETED: Lease = {
  metadata: { name: '', resourceVersion: 'deleted' },
  spec: { holderIdentity: 'unknown' },
}

function hold(candidate: Candidate, acquiredAt: number): Leadership {
  const { clock, identity, onError } = candidate
  const lost = Promise.withResolvers<KeelsonError>()
  const ended = new AbortController()

  const lose = (cause: string): void => {
    ended.abort()
    lost.resolve(new KeelsonError('ABORTED', `lost the leader Lease ${candidate.lease}: ${cause}`))
  }

  const deadlineFrom = (renewedAt: number) =>
    clock.after(renewedAt + RENEW_DEADLINE_MS - elapsedMs(clock), () =>
      lose(`it could not be renewed for ${RENEW_DEADLINE_MS / 1_000} s`),
    )

  let deadline = deadlineFrom(acquiredAt)

  async function renew(): Promise<void> {
    const lease = await read(candidate)
    const holder = lease?.spec?.holderIdentity
    if (holder && holder !== identity) return lose(`${holder} holds it`)

    const renewedAt = await write(candidate, lease, identity)
    deadline.cancel()
    deadline = deadlineFrom(renewedAt)
  }

  async function keepRenewing(): Promise<never> {
    for (;;) {
      await sleep(clock, RETRY_MS, ended.signal)
      await renew().catch(onError)
    }
  }

  const renewing = keepRenewing().catch(() => deadline.cancel())

  return {
    lost: lost.promise,
    async release() {
      ended.abort()
      await renewing

      try {
        const lease = await read(candidate)
        if (lease?.spec?.holderIdentity === identity) await write(candidate, lease, '')
      } catch (error) {
        onError(error)
      }
    },
  }
}

async function read({ connection, lease }: Candidate): Promise<Lease | undefined> {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
  const found = await ifFound(connection.ask({ path: pathOfKey(LEASES, lease), signal }))
  return found as Lease | undefined
}

/** Fails if the Lease has changed since it was read. Returns when the request was sent. */
async function write(
  { clock, connection, lease }: Candidate,
  current: Lease | undefined,
  holderIdentity: string,
): Promise<number> {
  const [namespace, name] = lease.split('/')
  const sentAt = elapsedMs(clock)

  // The API server requires microseconds.
  const renewTime = new Date(clock.now()).toISOString().replace('Z', '000Z')
  await connection.ask({
    method: current ? 'PUT' : 'POST',
    path: current ? pathOfKey(LEASES, lease) : collectionPath(LEASES, namespace),
    body: {
      metadata: current?.metadata ?? { name },
      spec: { holderIdentity, leaseDurationSeconds: DURATION_SECONDS, renewTime },
    },
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  })

  return sentAt
}

function elapsedMs(clock: Clock): number {
  return clock.elapsed?.() ?? clock.now()
}

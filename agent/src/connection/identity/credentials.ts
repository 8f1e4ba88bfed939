/**
 * Manages the node's certificate: enrolls, renews it daily or after expiry, and follows CA
 * rotations. Failures never stop the agent: without a certificate the node cannot reach the
 * coordinator, but still serves its volumes.
 */
import type { TrustNotice } from '@keelson/shared/agent-api'
import { ifFound, isCode, KeelsonError } from '@keelson/shared/errors'
import {
  type AddressBook,
  type CertificateSource,
  createCertificateSource,
} from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import { sameData } from '@keelson/shared/model'
import { BACKDATED_MS, parseJoinToken, renewalTime, validityOf } from '@keelson/shared/pki'
import {
  type Clock,
  createKeyedQueue,
  type LoopStatus,
  type Rng,
  startReconcileLoop,
} from '@keelson/shared/runtime'
import { enroll, renew, reportTrust, trustedCasOf } from './enrollment.ts'
import type { Identity, IdentityStore } from './identity.ts'

export interface CredentialsOptions {
  readonly store: IdentityStore
  readonly node: string
  readonly servers: readonly string[]
  readonly addressBook?: AddressBook
  readonly labels: Readonly<Record<string, string>>
  /**
   * The join token, reread on each call; undefined if there is none. A NOT_FOUND error matters only
   * to a node that has not enrolled yet.
   */
  readonly joinToken: () => Promise<string | undefined>
  /** The cluster whose data the node holds; empty for none. */
  readonly heldCluster: () => string
  /** Discards other secrets of an earlier membership, before the new identity is stored. */
  readonly onEnrolled?: () => Promise<void>
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'info' | 'warn'>
}

/** The node's current mTLS credentials. */
export interface Credentials {
  /**
   * What to connect with; joins first if need be. Raises FAILED_PRECONDITION or UNAUTHENTICATED
   * when a person has to do something, and whatever joining raises.
   */
  source(signal: AbortSignal): Promise<CertificateSource>
  /** The coordinator and this node do not accept each other: a new join token may be used. */
  disowned(): void
  /** Renews the certificate in the background, if the notice names other CAs. */
  follow(notice: TrustNotice): void
  status(): LoopStatus
  stop(): Promise<void>
}

/** How often it is looked whether the certificate is to be renewed. */
const RENEWAL_CHECK_MS = 60_000
const RENEWAL_BACKOFF = { initialMs: 2_000, maximumMs: 120_000 }
const RENEW_AFTER_MS = 24 * 3_600_000

/** Starts managing a node's credentials. */
export function createCredentials(options: CredentialsOptions): Credentials {
  const { clock, log, node, store } = options
  const servers = (): readonly string[] => [
    ...options.servers,
    ...(options.addressBook?.learned() ?? []),
  ]

  const queue = createKeyedQueue(1)
  let identity: Identity | undefined
  let source: CertificateSource | undefined
  let isDisowned = false
  let notice: TrustNotice | undefined
  /** A certificate that was out of date on arrival, which shows only that the clocks differ. */
  let misdated: Identity | undefined

  async function take(next: Identity): Promise<CertificateSource> {
    await store.save(next)
    misdated = isOutOfDate(next) ? next : undefined
    return use(next)
  }

  /** Shows `next` from now on, to everybody who holds the source already too. */
  function use(next: Identity): CertificateSource {
    if (source !== undefined && identity?.authorityPem === next.authorityPem) source.replace(next)
    else source = createCertificateSource(next.authorityPem, next)

    identity = next
    return source
  }

  /** Enrollment deletes the token file once the node has joined. */
  function joinToken(): Promise<string | undefined> {
    return identity === undefined ? options.joinToken() : ifFound(options.joinToken())
  }

  async function ready(signal: AbortSignal): Promise<CertificateSource> {
    if (identity === undefined) {
      const stored = await store.load()
      if (stored !== undefined) use(stored)
    }

    if (identity === undefined) return join(signal, notJoined())
    if (needsReplacing(identity)) return recover(identity, signal)

    const text = isDisowned ? await joinToken() : undefined
    if (text !== undefined && parseJoinToken(text).id !== identity.joinTokenId) {
      return join(signal, notJoined()).catch((error) => {
        // A useless token must not keep the node from trying its certificate again.
        isDisowned = isCode(error, 'UNAVAILABLE')
        throw error
      })
    }

    return source ?? use(identity)
  }

  /** Replaces an out-of-date certificate, with a join token if its renewal is refused. */
  async function recover(old: Identity, signal: AbortSignal): Promise<CertificateSource> {
    try {
      return await replace(old, signal)
    } catch (error) {
      if (isCode(error, 'UNAVAILABLE')) throw error
      return join(signal, outOfDate(old, clock.now(), error))
    }
  }

  async function replace(old: Identity, signal: AbortSignal): Promise<CertificateSource> {
    const machineKey = await store.machineKey()
    const next = await renew(old, {
      isExpired: isOutOfDate(old),
      machineKey,
      servers: servers(),
      signal,
    })

    const renewed = await take(next)
    log.info({ until: endOf(next) }, 'certificate renewed')
    return renewed
  }

  async function join(signal: AbortSignal, otherwise: KeelsonError): Promise<CertificateSource> {
    const token = await joinToken()
    if (token === undefined) throw otherwise

    const machineKey = await store.machineKey()
    const clusterId = options.heldCluster()
    const { labels } = options
    const host = { node, labels, machineKey, clusterId }
    const next = await enroll({ ...host, servers: servers(), joinToken: token, signal })
    await options.onEnrolled?.()
    isDisowned = false
    log.info({ node, clusterId: next.clusterId, until: endOf(next) }, 'joined the cluster')
    return take(next)
  }

  /** A certificate begins in the future if the coordinator's clock was ahead when it was issued. */
  function isOutOfDate({ certificatePem }: Identity): boolean {
    const { notAfter, notBefore } = validityOf(certificatePem)
    return clock.now() < notBefore || clock.now() >= notAfter
  }

  /** The next certificate would be as misdated, so it is used until the coordinator refuses it. */
  function needsReplacing(current: Identity): boolean {
    return current !== misdated && isOutOfDate(current)
  }

  async function renewIfDue(signal: AbortSignal): Promise<void> {
    if (identity === undefined) return

    const handled = notice
    const isOutdated = handled !== undefined && !sameData(handled.wanted, trustedCasOf(identity))
    if (isOutdated || isDue(identity, clock.now())) await replace(identity, signal)
    if (isOutdated || handled?.wantsReport) await reportTrust(identity, servers(), signal)
    if (notice === handled) notice = undefined
  }

  const loop = startReconcileLoop({
    name: 'certificate',
    clock,
    rng: options.rng,
    periodMs: RENEWAL_CHECK_MS,
    backoff: RENEWAL_BACKOFF,
    pass: (signal) => queue.run('identity', () => renewIfDue(signal)),
    onError: (error) => log.warn({ err: error }, 'certificate not renewed'),
  })

  return {
    async source(signal) {
      // A reconnect does not wait for a renewal, which may hang on a lost leader.
      if (source && identity && !isDisowned && !needsReplacing(identity)) return source
      return queue.run('identity', () => ready(signal))
    },
    follow(next) {
      notice = next
      loop.trigger()
    },
    disowned() {
      isDisowned = true
      misdated = undefined
    },
    status: loop.status,
    stop: loop.stop,
  }
}

/** Advice for a node that cannot authenticate. */
export const JOIN_ADVICE: readonly string[] = [
  'create a join token: keelson cluster join-token create',
  'give it to the agent: --join-token-file FILE, or KEELSON_JOIN_TOKEN',
]

function notJoined(): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', 'this node has not joined a cluster', {
    details: JOIN_ADVICE,
  })
}

function isDue({ certificatePem }: Identity, now: number): boolean {
  const { notBefore } = validityOf(certificatePem)
  const dueAt = Math.min(notBefore + BACKDATED_MS + RENEW_AFTER_MS, renewalTime(certificatePem))
  return now < notBefore || now >= dueAt
}

function outOfDate(identity: Identity, now: number, cause: unknown): KeelsonError {
  const { notBefore } = validityOf(identity.certificatePem)
  const problem =
    now < notBefore
      ? `is not valid before ${new Date(notBefore).toISOString()}`
      : `expired at ${endOf(identity)}`

  return new KeelsonError(
    'UNAUTHENTICATED',
    `the certificate of this node ${problem}, and the time here is ${new Date(now).toISOString()}`,
    { cause, details: [...JOIN_ADVICE, 'until then its volumes are served as they were'] },
  )
}

function endOf({ certificatePem }: Identity): string {
  return new Date(validityOf(certificatePem).notAfter).toISOString()
}

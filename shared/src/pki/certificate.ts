/**
 * Reads a certificate's identity, validity and CA fingerprint. It uses only node:crypto, to keep
 * the agent's memory use low.
 */
import { createHash, X509Certificate } from 'node:crypto'
import { KeelsonError } from '../errors/index.ts'
import { certificateRevoked } from '../model/index.ts'
import type { Clock } from '../runtime/index.ts'
import type { NodeIdentity } from './identity.ts'

const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'
const NODE_NAME = /^[a-z0-9]([-a-z0-9.]{0,61}[a-z0-9])?$/
const CLUSTER_ID = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/

/** Certificates begin before they are made, for those whose clock is behind, as by summer time. */
export const BACKDATED_MS = 2 * 3_600_000

/** A certificate, or a chain of them with the leaf first, and the private key of the leaf. */
export interface KeyPairPem {
  readonly certificatePem: string
  readonly privateKeyPem: string
}

/** The only name in the certificate with which a coordinator calls others. INVALID_ARGUMENT. */
export function coordinatorUri(clusterId: string): string {
  if (!CLUSTER_ID.test(clusterId)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${JSON.stringify(clusterId)} is not a valid cluster ID`,
    )
  }

  return `keelson://${clusterId}/coordinator`
}

/** The only name that counts in an agent's certificate: its URI. Raises INVALID_ARGUMENT. */
export function nodeUri(clusterId: string, node: string): string {
  if (!CLUSTER_ID.test(clusterId)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${JSON.stringify(clusterId)} is not a valid cluster ID`,
    )
  }

  if (!NODE_NAME.test(node)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${JSON.stringify(node)} is not a valid node name (a-z, 0-9, '-' and '.', at most 63 characters)`,
    )
  }

  return `keelson://${clusterId}/node/${node}`
}

/**
 * The node that a client certificate identifies. The caller has had TLS verify the chain up to the
 * cluster's CA; validity is rechecked because a connection outlives its handshake. Raises
 * UNAUTHENTICATED for a certificate of another cluster or kind, or outside its validity period.
 * Raises PERMISSION_DENIED, on which agents re-enroll if they can, for one that is revoked or was
 * issued for a record other than that of `recordOf`.
 */
export function identityOf(
  certificateDer: Uint8Array,
  clusterId: string,
  clock: Pick<Clock, 'now'>,
  recordOf: (node: string) => NodeRecord | undefined = () => undefined,
): NodeIdentity {
  const certificate = parseOnce(certificateDer)
  const names = certificate.subjectAltName ?? ''
  const node = names.slice(names.lastIndexOf('/') + 1)
  // The CA writes exactly one name. Comparing the whole text rules out a second.
  if (!NODE_NAME.test(node) || names !== `URI:${nodeUri(clusterId, node)}`) {
    throw refused(`it names ${names || 'nobody'}, not a node of cluster ${clusterId}`)
  }

  const notBefore = checkClient(certificate, clock)
  const record = recordOf(node)
  if (record && !isOf(record, certificate.subject, notBefore)) {
    throw new KeelsonError(
      'PERMISSION_DENIED',
      `client certificate refused: it was issued to an earlier node called ${node}`,
      { details: ['to use this server as that node, join it again with a new token'] },
    )
  }

  const generation = Number(/^generationQualifier=(\d+)$/m.exec(certificate.subject)?.[1] ?? 0)
  if (generation < (record?.certificateGeneration ?? 0)) throw certificateRevoked(node)
  return { kind: 'node', node }
}

/**
 * Whether a client certificate, which TLS has verified, is that of a coordinator of the cluster.
 * Raises UNAUTHENTICATED for one that is out of date.
 */
export function isCoordinatorCertificate(
  certificateDer: Uint8Array,
  clusterId: string,
  clock: Clock,
): boolean {
  const certificate = parseOnce(certificateDer)
  if (certificate.subjectAltName !== `URI:${coordinatorUri(clusterId)}`) return false

  checkClient(certificate, clock)
  return true
}

/** When a certificate begins that a client may show now; UNAUTHENTICATED for others. */
function checkClient(certificate: X509Certificate, clock: Pick<Clock, 'now'>): number {
  if (certificate.ca || !(certificate.keyUsage ?? []).includes(CLIENT_AUTH)) {
    throw refused('it is not valid for client authentication')
  }

  const { notBefore, notAfter } = validityOf(certificate)
  const now = clock.now()
  if (now < notBefore) throw refused(`it is not valid before ${new Date(notBefore).toISOString()}`)
  if (now > notAfter) throw refused(`it expired at ${new Date(notAfter).toISOString()}`)
  return notBefore
}

/** The record of the node that currently has a name. */
export interface NodeRecord {
  readonly uid: string
  readonly createdAt: number
  /** Certificates of a lower generation are revoked. */
  readonly certificateGeneration?: number | undefined
}

/**
 * Certificates name the record they were issued for. Those of the first release do not: they match
 * if they are not older than the record, by the signer's clock in whole seconds.
 */
function isOf({ createdAt, uid }: NodeRecord, subject: string, notBefore: number): boolean {
  const named = /^serialNumber=(.*)$/m.exec(subject)?.[1]
  return named === undefined ? notBefore + BACKDATED_MS + 1_000 >= createdAt : named === uid
}

/** First and last moment of a certificate (the first of a chain), in epoch milliseconds. */
export function validityOf(certificate: string | X509Certificate): {
  readonly notBefore: number
  readonly notAfter: number
} {
  const { validFromDate, validToDate } =
    typeof certificate === 'string' ? parse(certificate) : certificate

  return { notBefore: validFromDate.getTime(), notAfter: validToDate.getTime() }
}

/**
 * When to renew a certificate: after two thirds of its life, which leaves the last third for a
 * coordinator that is away.
 */
export function renewalTime(certificatePem: string): number {
  const { notBefore, notAfter } = validityOf(certificatePem)
  const madeAt = notBefore + BACKDATED_MS
  return madeAt + Math.floor(((notAfter - madeAt) * 2) / 3)
}

/** SHA-256 in hex of an authority's public key: stays the same when its certificate is renewed. */
export function authorityFingerprint(certificate: string | X509Certificate): string {
  const { publicKey } = typeof certificate === 'string' ? parse(certificate) : certificate
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex')
}

let last: { readonly der: Uint8Array; readonly certificate: X509Certificate } | undefined

/** A caller's certificate is asked several things in a row, and takes 0.2 ms to read. */
function parseOnce(der: Uint8Array): X509Certificate {
  if (!last || Buffer.compare(last.der, der) !== 0) {
    last = { der: Uint8Array.from(der), certificate: parse(der) }
  }

  return last.certificate
}

function parse(certificate: string | Uint8Array): X509Certificate {
  try {
    return new X509Certificate(certificate)
  } catch (cause) {
    throw new KeelsonError('UNAUTHENTICATED', 'not a certificate', { cause })
  }
}

function refused(why: string): KeelsonError {
  return new KeelsonError('UNAUTHENTICATED', `client certificate refused: ${why}`)
}

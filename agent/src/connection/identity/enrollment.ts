/**
 * Requests the node's certificate from the coordinator: with a join token to enroll, and with the
 * old certificate to renew.
 */
import { X509Certificate } from 'node:crypto'
import { EnrollmentServiceService, type NodeTrust } from '@keelson/shared/agent-api'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type ChannelOptions,
  callUnary,
  createCertificateSource,
  createChannel,
  openAddressBook,
  type UnaryMethod,
} from '@keelson/shared/grpc'
import {
  authorityFingerprint,
  bundleFingerprints,
  createSigningRequest,
  fetchPinnedAuthority,
  findIssuer,
  parseBundle,
  parseJoinToken,
  signRenewal,
} from '@keelson/shared/pki'
import type { Identity } from './identity.ts'

/** A node's request to join the cluster. */
export interface EnrollmentRequest {
  /** "host:port" of the coordinators. */
  readonly servers: readonly string[]
  /** Text of the join token. */
  readonly joinToken: string
  readonly node: string
  readonly labels: Readonly<Record<string, string>>
  readonly machineKey: string
  /** The cluster whose data the node holds; empty for none. */
  readonly clusterId: string
  readonly signal: AbortSignal
}

/**
 * Enrolls the node. Throws the coordinator's error (UNAUTHENTICATED for a rejected token,
 * ALREADY_EXISTS if another node has the name), INVALID_ARGUMENT for a malformed token, and
 * FAILED_PRECONDITION if the node holds another cluster's data.
 */
export async function enroll(request: EnrollmentRequest): Promise<Identity> {
  const { servers, node, signal } = request
  const token = parseJoinToken(request.joinToken)
  const authorityPem = await firstAnswer(servers, (server) =>
    fetchPinnedAuthority(server, token.fingerprint, { signal }),
  )

  const { csrPem, privateKeyPem } = await createSigningRequest(node)
  const { machineKey, labels } = request
  const joinToken = request.joinToken.trim()
  const response = await callOnce(
    { servers, authorityPem },
    EnrollmentServiceService.enroll,
    { joinToken, node, csrPem, labels: { ...labels }, machineKey },
    signal,
  )

  const { caPem, clusterId, certificatePem } = response
  if (request.clusterId !== '' && request.clusterId !== clusterId) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `this node holds data of cluster ${request.clusterId}, but the join token is for ${clusterId}`,
      { details: ['to join another cluster, start with another data directory'] },
    )
  }

  const identity = { node, clusterId, certificatePem, privateKeyPem, authorityPem: caPem }
  checkUsable(identity)
  return { ...identity, joinTokenId: token.id }
}

/** What a renewal needs besides the identity. */
export interface RenewalRequest
  extends Pick<EnrollmentRequest, 'machineKey' | 'servers' | 'signal'> {
  readonly isExpired: boolean
}

/** The identity with a new key and certificate, and the CAs that the cluster trusts now. */
export async function renew(
  identity: Identity,
  { isExpired, machineKey, servers, signal }: RenewalRequest,
): Promise<Identity> {
  const { csrPem, privateKeyPem } = await createSigningRequest(identity.node)
  const { caPem, certificatePem } = isExpired
    ? await callOnce(
        { servers, authorityPem: identity.authorityPem },
        EnrollmentServiceService.renewExpiredCertificate,
        {
          csrPem,
          machineKey,
          certificatePem: identity.certificatePem,
          signature: signRenewal(csrPem, identity.privateKeyPem),
        },
        signal,
      )
    : await callOnce(
        asNode(identity, servers),
        EnrollmentServiceService.renewCertificate,
        { csrPem, machineKey },
        signal,
      )

  const next = { ...identity, certificatePem, privateKeyPem, authorityPem: caPem }
  checkUsable(next)
  return next
}

/** The CAs of an identity. */
export function trustedCasOf({ authorityPem, certificatePem }: Identity): NodeTrust {
  const issuer = findIssuer(new X509Certificate(certificatePem), parseBundle(authorityPem))
  return {
    issuer: issuer ? authorityFingerprint(issuer) : '',
    trusted: bundleFingerprints(authorityPem),
  }
}

/** Reports an identity's trusted CAs to the coordinator. The identity must already be stored. */
export async function reportTrust(
  identity: Identity,
  servers: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const request = { trust: trustedCasOf(identity) }
  await callOnce(asNode(identity, servers), EnrollmentServiceService.reportTrust, request, signal)
}

function asNode(identity: Identity, servers: readonly string[]): ChannelOptions {
  return { servers, certificates: createCertificateSource(identity.authorityPem, identity) }
}

/** Uses a new connection, because an old one keeps the certificate that it was opened with. */
async function callOnce<Request, Response>(
  options: ChannelOptions,
  method: UnaryMethod<Request, Response>,
  request: Request,
  signal: AbortSignal,
): Promise<Response> {
  const channel = createChannel({ ...options, addressBook: openAddressBook(options.servers) })
  try {
    return await callUnary(channel, method, request, { signal })
  } finally {
    channel.close()
  }
}

/** Nothing that could not be used is stored. */
function checkUsable(pair: Pick<Identity, 'authorityPem' | 'certificatePem' | 'privateKeyPem'>) {
  createCertificateSource(pair.authorityPem, pair)
}

async function firstAnswer<T>(
  servers: readonly string[],
  ask: (server: string) => Promise<T>,
): Promise<T> {
  const failures: KeelsonError[] = []
  for (const server of servers) {
    try {
      return await ask(server)
    } catch (error) {
      const known = KeelsonError.from(error)
      if (known.code !== 'UNAVAILABLE') throw known

      failures.push(known)
    }
  }

  const [first] = failures
  if (first !== undefined && failures.length === 1) throw first
  throw new KeelsonError('UNAVAILABLE', `none of ${failures.length} coordinators answers`, {
    details: failures.map(({ message }) => message),
  })
}

/**
 * Builds the mTLS options for connections between nodes, and identifies the peer node from its
 * certificate.
 */
import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { KeelsonError } from '@keelson/shared/errors'
import { findIssuer, identityOf, parseBundle } from '@keelson/shared/pki'
import type { Clock } from '@keelson/shared/runtime'
import type { Identity } from '../identity/index.ts'

/** The node's certificate and key, and the CAs that verify its peers. */
export type PeerCredentials = Pick<
  Identity,
  'authorityPem' | 'certificatePem' | 'clusterId' | 'privateKeyPem'
>

/** What both sides of a connection are set up with. */
export function peerTlsOptions({ authorityPem, certificatePem, privateKeyPem }: PeerCredentials) {
  return {
    ca: authorityPem,
    cert: certificatePem,
    key: privateKeyPem,
    minVersion: 'TLSv1.3',
    // The fastest, for the memory of guests.
    ciphers: 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384',
  } as const
}

/**
 * Returns the peer's node name after the TLS handshake. Throws UNAUTHENTICATED if it is not in the
 * cluster, and PERMISSION_DENIED if its UID differs from `uidOf`. Node certificates are client
 * certificates only, so the dialing side verifies them itself.
 */
export function authenticatePeer(
  socket: TLSSocket,
  { authorityPem, clusterId }: PeerCredentials,
  clock: Clock,
  uidOf: (node: string) => string | undefined,
): string {
  const { raw } = socket.getPeerCertificate()
  if (!raw) throw new KeelsonError('UNAUTHENTICATED', 'the peer node presented no certificate')

  if (!findIssuer(new X509Certificate(raw), parseBundle(authorityPem))) {
    throw new KeelsonError(
      'UNAUTHENTICATED',
      "the peer's certificate is not signed by the cluster CA",
    )
  }

  return identityOf(raw, clusterId, clock, (node) => {
    const uid = uidOf(node)
    // A certificate that names no uid is of the first release, and as good as its name.
    return uid === undefined ? undefined : { uid, createdAt: 0 }
  }).node
}

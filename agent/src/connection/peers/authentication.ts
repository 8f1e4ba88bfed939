/** How two hosts prove to each other who they are. */
import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { KeelsonError } from '@keelson/shared/errors'
import { findIssuer, identityOf, parseBundle } from '@keelson/shared/pki'
import type { Clock } from '@keelson/shared/runtime'
import type { Identity } from '../identity/index.ts'

/** What a host shows others, and knows them by. */
export type Proof = Pick<
  Identity,
  'authorityPem' | 'certificatePem' | 'clusterId' | 'privateKeyPem'
>

/** What both sides of a connection are set up with. */
export function tlsOptionsOf({ authorityPem, certificatePem, privateKeyPem }: Proof) {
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
 * The host at the other end, once TLS has shown that it holds the key of its certificate. Raises
 * UNAUTHENTICATED for whoever is none of the cluster, and PERMISSION_DENIED for one whose record
 * has another uid than `uidOf` says. The certificates of hosts are made for clients only, which is
 * why the side that dials looks at them by itself.
 */
export function hostBehind(
  socket: TLSSocket,
  { authorityPem, clusterId }: Proof,
  clock: Clock,
  uidOf: (node: string) => string | undefined,
): string {
  const { raw } = socket.getPeerCertificate()
  if (!raw) throw new KeelsonError('UNAUTHENTICATED', 'the peer node presented no certificate')
  if (!findIssuer(new X509Certificate(raw), parseBundle(authorityPem)))
    throw new KeelsonError(
      'UNAUTHENTICATED',
      "the peer's certificate is not signed by the cluster CA",
    )
  return identityOf(raw, clusterId, clock, (node) => {
    const uid = uidOf(node)
    // A certificate that names no uid is of the first release, and as good as its name.
    return uid === undefined ? undefined : { uid, createdAt: 0 }
  }).node
}

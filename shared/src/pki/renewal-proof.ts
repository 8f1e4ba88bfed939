/**
 * Signs and verifies renewal requests that prove ownership of an expired certificate, which a TLS
 * handshake can no longer do.
 */
import { sign, verify, X509Certificate } from 'node:crypto'
import { KeelsonError } from '../errors/index.ts'
import { findIssuer } from './bundle.ts'

/** A signing request, signed with the key of an earlier certificate. */
export interface RenewalProof {
  readonly csrPem: string
  readonly certificatePem: string
  readonly signature: Uint8Array
}

/** Signs a request. Replaying the result only yields a certificate for the request's own key. */
export function signRenewal(csrPem: string, privateKeyPem: string): Buffer {
  return sign('sha256', Buffer.from(csrPem), privateKeyPem)
}

/** Returns the certificate that the sender owns, whatever its dates. Raises UNAUTHENTICATED. */
export function verifyRenewal(
  { certificatePem, csrPem, signature }: RenewalProof,
  authorities: readonly X509Certificate[],
): X509Certificate {
  const refused = (why: string) => new KeelsonError('UNAUTHENTICATED', `renewal refused: ${why}`)
  let certificate: X509Certificate
  try {
    certificate = new X509Certificate(certificatePem)
  } catch {
    throw refused('the certificate cannot be read')
  }

  if (!findIssuer(certificate, authorities)) {
    throw refused("the certificate is from a retired CA, or another cluster's")
  }

  if (!verify('sha256', Buffer.from(csrPem), certificate.publicKey, signature)) {
    throw refused("the request is not signed with the certificate's key")
  }

  return certificate
}

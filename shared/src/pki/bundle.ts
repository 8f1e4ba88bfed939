/**
 * Parses CA bundles and finds a certificate's issuer in them. A bundle is the PEM text of the
 * trusted CAs: one, or the old and the new during a rotation.
 */
import { X509Certificate } from 'node:crypto'
import { authorityFingerprint } from './certificate.ts'

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/** The certificates of a bundle, in order. */
export function parseBundle(bundlePem: string): readonly X509Certificate[] {
  return (bundlePem.match(CERTIFICATE) ?? []).map((pem) => new X509Certificate(pem))
}

/** The fingerprints of a bundle's CAs, in order. */
export function bundleFingerprints(bundlePem: string): string[] {
  return parseBundle(bundlePem).map((authority) => authorityFingerprint(authority))
}

/** The CA among `authorities` that signed the certificate, if any. */
export function findIssuer(
  certificate: X509Certificate,
  authorities: readonly X509Certificate[],
): X509Certificate | undefined {
  return authorities.find((ca) => certificate.checkIssued(ca) && certificate.verify(ca.publicKey))
}

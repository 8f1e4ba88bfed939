/**
 * Creates a node's private key, which never leaves it, and its PKCS #10 signing request. The
 * request is encoded here, because the certificate library would cost the agent 20 MiB of memory.
 */
import { generateKeyPairSync } from 'node:crypto'
import { nodeUri } from './certificate.ts'
import { ASN1_TAG, der, distinguishedName, encodePem, signDer } from './der.ts'

/** A certificate signing request and the private key it belongs to. */
export interface SigningRequest {
  readonly csrPem: string
  /** PKCS #8; belongs in a file of mode 0600 and nowhere else. */
  readonly privateKeyPem: string
}

/**
 * Makes a P-256 key and a request for `nodeName`. The name in the request is for people who read
 * it; the authority decides what the certificate says. Raises INVALID_ARGUMENT for a bad name.
 */
export function createSigningRequest(nodeName: string): SigningRequest {
  nodeUri('any', nodeName)
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const info = der(
    ASN1_TAG.sequence,
    der(ASN1_TAG.integer, Buffer.from([0])),
    distinguishedName(nodeName),
    publicKey.export({ type: 'spki', format: 'der' }),
    // No attributes.
    der(ASN1_TAG.explicit0),
  )

  return {
    csrPem: encodePem('CERTIFICATE REQUEST', signDer(info, privateKey)),
    privateKeyPem: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  }
}

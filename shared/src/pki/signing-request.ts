/** Creates a node's private key, which never leaves it, and its PKCS #10 signing request. */
import { nodeUri } from './certificate.ts'
import { ALGORITHM, exportKey, generateKeys, library, toPem } from './x509.ts'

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
export async function createSigningRequest(nodeName: string): Promise<SigningRequest> {
  nodeUri('any', nodeName)
  const x509 = await library()
  const keys = await generateKeys()
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: [{ CN: [nodeName] }],
    keys,
    signingAlgorithm: ALGORITHM,
  })

  return { csrPem: toPem(request), privateKeyPem: exportKey(keys.privateKey) }
}

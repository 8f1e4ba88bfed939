/**
 * Issues the certificate that a server's etcd member and coordinator share. etcd has its own CA,
 * because it accepts every certificate of that CA, and agents must not reach the store.
 */
import { createPublicKey } from 'node:crypto'
import { type AuthorityOptions, LONG_AGO, loadAuthority } from './authority.ts'
import { parseBundle } from './bundle.ts'
import { validityOf } from './certificate.ts'

const VALID_FOR_MS = 365 * 24 * 3_600_000

/** The subject of an etcd certificate. */
export interface EtcdSubject {
  /** The server's IP address. */
  readonly address: string
  /** A private key, or an earlier certificate for that key. */
  readonly keyPem: string
  /** Makes the certificate valid for 127.0.0.1 too. */
  readonly withLoopback?: boolean
}

/** `authorityPem` holds the CA's certificate and private key. Raises DATA_LOSS if it is damaged. */
export async function issueEtcdCertificate(
  authorityPem: string,
  { address, keyPem, withLoopback }: EtcdSubject,
  options: AuthorityOptions,
): Promise<string> {
  const certificatePem = parseBundle(authorityPem)[0]?.toString() ?? ''
  const authority = await loadAuthority({ certificatePem, privateKeyPem: authorityPem }, options)
  const addresses = withLoopback ? [address, '127.0.0.1'] : [address]
  return authority.sign({
    commonName: 'keelson-etcd',
    publicKey: new Uint8Array(createPublicKey(keyPem).export({ type: 'spki', format: 'der' })),
    usage: ['serverAuth', 'clientAuth'],
    names: addresses.map((value) => ({ type: 'ip', value })),
    validForMs: VALID_FOR_MS,
    // A member whose clock is behind, as after a dead battery, must still accept its peers.
    backdatedMs: options.clock.now() - LONG_AGO,
  })
}

/** Whether a certificate is in the last third of its year, or is not yet valid. */
export function isEtcdCertificateDue(certificatePem: string, now: number): boolean {
  const { notAfter, notBefore } = validityOf(certificatePem)
  return now < notBefore || now >= notAfter - VALID_FOR_MS / 3
}

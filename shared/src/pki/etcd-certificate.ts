/**
 * Issues the certificate that a server's etcd member and coordinator share. etcd has its own CA,
 * because it accepts every certificate of that CA, and agents must not reach the store.
 */
import { createPublicKey } from 'node:crypto'
import { type AuthorityOptions, loadAuthority } from './authority.ts'
import { parseBundle } from './bundle.ts'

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
  })
}

/**
 * TLS credentials for the two QEMU processes of one live migration. QEMU accepts every certificate
 * of the CA that signed its own, so each migration gets a CA that signs two and is then discarded.
 */
import { randomUUID, type webcrypto } from 'node:crypto'
import type { Extension } from '@peculiar/x509'
import type { KeyPairPem } from './certificate.ts'
import { ALGORITHM, exportKey, generateKeys, library, toPem } from './x509.ts'

/** The host name in the target's certificate. */
export const MIGRATION_SERVER_NAME = 'migration.keelson.invalid'

/** What one end of a migration presents and trusts. */
export interface MigrationCredentials extends KeyPairPem {
  readonly authorityPem: string
}

/** Trust ends with the migration, so the dates are open and the nodes' clocks do not matter. */
const VALIDITY = {
  notBefore: new Date('1970-01-02T00:00:00Z'),
  notAfter: new Date('9999-12-31T23:59:59Z'),
}

/** Group 14 of RFC 3526. Without parameters, QEMU searches for a prime before every migration. */
export const DH_PARAMETERS_PEM = `-----BEGIN DH PARAMETERS-----
MIIBCAKCAQEA///////////JD9qiIWjCNMTGYouA3BzRKQJOCIpnzHQCC76mOxOb
IlFKCHmONATd75UZs806QxswKwpt8l8UN0/hNW1tUcJF5IW1dmJefsb0TELppjft
awv/XLb0Brft7jhr+1qJn6WunyQRfEsf5kkoZlHs5Fs9wgB8uKFjvwWY2kg2HFXT
mmkWP6j9JM9fg2VdI9yjrZYcYvNWIIVSu57VKQdwlpZtZww1Tkq8mATxdGwIyhgh
fDKQXkYuNs474553LBgOhgObJ4Oi7Aeij7XFXfBvTFLJ3ivL9pVYFxg5lUl86pVq
5RXSJhiY+gUQFXKOWoqsqmj//////////wIBAg==
-----END DH PARAMETERS-----
`

/** New credentials for the target (`server`) and the source (`client`). */
export async function createMigrationCredentials(): Promise<
  Record<'server' | 'client', MigrationCredentials>
> {
  const x509 = await library()
  const authority = await generateKeys()
  const issuer = `Keelson migration ${randomUUID()}`

  async function certify(subject: string, publicKey: webcrypto.CryptoKey, extensions: Extension[]) {
    const certificate = await x509.X509CertificateGenerator.create({
      subject: [{ CN: [subject] }],
      issuer: [{ CN: [issuer] }],
      ...VALIDITY,
      publicKey,
      signingKey: authority.privateKey,
      signingAlgorithm: ALGORITHM,
      extensions,
    })

    return toPem(certificate)
  }

  const constraints = (isCa: boolean) => new x509.BasicConstraintsExtension(isCa, undefined, true)
  const authorityPem = await certify(issuer, authority.publicKey, [constraints(true)])

  async function issue(subject: string, ...extensions: Extension[]): Promise<MigrationCredentials> {
    const { privateKey, publicKey } = await generateKeys()
    const certificatePem = await certify(subject, publicKey, [constraints(false), ...extensions])
    return { authorityPem, certificatePem, privateKeyPem: exportKey(privateKey) }
  }

  const name = new x509.SubjectAlternativeNameExtension(
    [{ type: 'dns', value: MIGRATION_SERVER_NAME }],
    true,
  )

  return { server: await issue('target', name), client: await issue('source') }
}

/**
 * TLS credentials for the two QEMU processes of one live migration. QEMU accepts every certificate
 * of the CA that signed its own, so each migration gets a CA that signs two and is then discarded.
 */
import { generateKeyPairSync, getDiffieHellman, type KeyObject, randomUUID } from 'node:crypto'
import type { KeyPairPem } from './certificate.ts'
import { ASN1_TAG, der, distinguishedName, encodePem, SIGNATURE_ALGORITHM, signDer } from './der.ts'

/** The host name in the target's certificate. */
export const MIGRATION_SERVER_NAME = 'migration.keelson.invalid'

/** What one end of a migration presents and trusts. */
export interface MigrationCredentials extends KeyPairPem {
  readonly authorityPem: string
}

/** Trust ends with the migration, so the dates are open and the nodes' clocks do not matter. */
const VALIDITY = der(
  ASN1_TAG.sequence,
  der(ASN1_TAG.utcTime, Buffer.from('700102000000Z')),
  der(ASN1_TAG.generalizedTime, Buffer.from('99991231235959Z')),
)

const VERSION_3 = der(ASN1_TAG.explicit0, der(ASN1_TAG.integer, Buffer.of(2)))
const TRUE = der(ASN1_TAG.boolean, Buffer.of(0xff))
/** 2.5.29.19 */
const BASIC_CONSTRAINTS = Buffer.from('551d13', 'hex')
/** 2.5.29.17 */
const SUBJECT_ALT_NAME = Buffer.from('551d11', 'hex')

/** New credentials for the target (`server`) and the source (`client`). */
export function createMigrationCredentials(): Record<'server' | 'client', MigrationCredentials> {
  const authority = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const issuer = `Keelson migration ${randomUUID()}`
  let serialNumber = 0

  function certify(subject: string, key: KeyObject, extensions: readonly Buffer[]): string {
    const body = der(
      ASN1_TAG.sequence,
      VERSION_3,
      der(ASN1_TAG.integer, Buffer.of(++serialNumber)),
      SIGNATURE_ALGORITHM,
      distinguishedName(issuer),
      VALIDITY,
      distinguishedName(subject),
      key.export({ type: 'spki', format: 'der' }),
      der(ASN1_TAG.explicit3, der(ASN1_TAG.sequence, ...extensions)),
    )

    return encodePem('CERTIFICATE', signDer(body, authority.privateKey))
  }

  const authorityPem = certify(issuer, authority.publicKey, [extension(BASIC_CONSTRAINTS, TRUE)])

  function issue(subject: string, ...extensions: readonly Buffer[]): MigrationCredentials {
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    return {
      authorityPem,
      certificatePem: certify(subject, publicKey, [extension(BASIC_CONSTRAINTS), ...extensions]),
      privateKeyPem: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    }
  }

  const name = extension(
    SUBJECT_ALT_NAME,
    der(ASN1_TAG.dnsName, Buffer.from(MIGRATION_SERVER_NAME)),
  )

  return { server: issue('target', name), client: issue('source') }
}

/** Group 14 of RFC 3526. Without parameters, QEMU searches for a prime before every migration. */
export function dhParametersPem(): string {
  const group = getDiffieHellman('modp14')
  const prime = der(ASN1_TAG.integer, Buffer.of(0), group.getPrime())
  return encodePem(
    'DH PARAMETERS',
    der(ASN1_TAG.sequence, prime, der(ASN1_TAG.integer, group.getGenerator())),
  )
}

/** A critical extension whose value is a sequence of `fields`. */
function extension(id: Buffer, ...fields: readonly Buffer[]): Buffer {
  const value = der(ASN1_TAG.octetString, der(ASN1_TAG.sequence, ...fields))
  return der(ASN1_TAG.sequence, der(ASN1_TAG.objectId, id), TRUE, value)
}

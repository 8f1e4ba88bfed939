/**
 * Encodes and signs certificates and signing requests in DER, for agents. The certificate library
 * would cost each agent 20 MiB.
 */
import { type KeyObject, sign } from 'node:crypto'

export const ASN1_TAG = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  dnsName: 0x82,
  explicit0: 0xa0,
  explicit3: 0xa3,
} as const

/** 2.5.4.3, id-at-commonName. */
const COMMON_NAME = Buffer.from('550403', 'hex')
/** 1.2.840.10045.4.3.2, ecdsa-with-SHA256. */
const ECDSA_WITH_SHA256 = Buffer.from('2a8648ce3d040302', 'hex')

/** The algorithm that `signed` uses. */
export const SIGNATURE_ALGORITHM: Buffer = der(
  ASN1_TAG.sequence,
  der(ASN1_TAG.objectId, ECDSA_WITH_SHA256),
)

/** A subject or issuer with only a common name. */
export function distinguishedName(commonName: string): Buffer {
  const value = der(ASN1_TAG.utf8String, Buffer.from(commonName))
  return der(
    ASN1_TAG.sequence,
    der(ASN1_TAG.set, der(ASN1_TAG.sequence, der(ASN1_TAG.objectId, COMMON_NAME), value)),
  )
}

/** The body of a certificate or signing request, with its ECDSA signature. */
export function signDer(body: Buffer, privateKey: KeyObject): Buffer {
  // The leading zero counts the unused bits of the last byte.
  const signature = der(ASN1_TAG.bitString, Buffer.of(0), sign('sha256', body, privateKey))
  return der(ASN1_TAG.sequence, body, SIGNATURE_ALGORITHM, signature)
}

/** One DER value: tag, length, contents. */
export function der(tag: number, ...contents: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(contents)
  const length =
    body.length < 0x80
      ? [body.length]
      : body.length < 0x100
        ? [0x81, body.length]
        : [0x82, body.length >> 8, body.length & 0xff]

  return Buffer.concat([Buffer.from([tag, ...length]), body])
}

/** DER as a PEM block. */
export function encodePem(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? []
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`
}

/** Access to the certificate library, and the keys and PEM text that go with it. */
import { KeyObject, type webcrypto } from 'node:crypto'

/** The algorithm of every key and signature. */
export const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }

/** Loads the library on first use, because it costs about 20 MiB and the CLI rarely needs it. */
export async function library(): Promise<typeof import('@peculiar/x509')> {
  // The library finds its parts by decorators, which need this polyfill first.
  await import('reflect-metadata')
  return import('@peculiar/x509')
}

/** A new key pair whose private key can be exported. */
export function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
}

/** A private key as PKCS #8 PEM. */
export function exportKey(key: webcrypto.CryptoKey): string {
  return KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString()
}

/** A certificate or signing request as PEM, with a final line end. */
export function toPem(signed: { toString(format: 'pem'): string }): string {
  return `${signed.toString('pem').trim()}\n`
}

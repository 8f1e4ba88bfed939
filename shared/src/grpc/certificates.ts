/**
 * Holds a process's TLS certificate and replaces it at runtime, so renewals drop no connections.
 * Handshakes after `replace` use the new one.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { experimental } from '@grpc/grpc-js'
import { KeelsonError } from '../errors/index.ts'
import type { KeyPairPem } from '../pki/index.ts'

/** What a process shows, and whom it believes. */
export interface CertificateSource {
  /** What the next handshake shows. */
  current(): KeyPairPem
  /** Shows `next` from now on. Raises INVALID_ARGUMENT, and keeps the old, when it is unusable. */
  replace(next: KeyPairPem, authorityPem?: string): void
  /** The trusted CAs. A server follows a replacement; a client needs a new channel. */
  readonly authorityPem: string
  /** Calls `listener` after each `replace`. */
  onReplace(listener: () => void): void
  /** For clients of the transport. */
  readonly provider: experimental.CertificateProvider
}

/**
 * A source that begins with `initial` and has the other side verified against the authority. Raises
 * INVALID_ARGUMENT when either is unusable.
 */
export function createCertificateSource(
  initialAuthorityPem: string,
  initial: KeyPairPem,
): CertificateSource {
  const listeners = new Set<experimental.IdentityCertificateUpdateListener>()
  const others = new Set<() => void>()
  let authorityPem = initialAuthorityPem
  let pair = usable(initial, authorityPem)
  const update = () => ({
    certificate: Buffer.from(pair.certificatePem),
    privateKey: Buffer.from(pair.privateKeyPem),
  })

  return {
    current: () => pair,
    replace(next, nextAuthorityPem = authorityPem) {
      pair = usable(next, nextAuthorityPem)
      authorityPem = nextAuthorityPem
      for (const listener of listeners) listener(update())
      for (const listener of others) listener()
    },
    get authorityPem() {
      return authorityPem
    },
    onReplace: (listener) => void others.add(listener),
    provider: {
      // The transport must finish subscribing before it is notified, or it loses the update.
      addCaCertificateListener: (listener) =>
        process.nextTick(listener, { caCertificate: Buffer.from(authorityPem) }),
      removeCaCertificateListener: () => undefined,
      addIdentityCertificateListener(listener) {
        listeners.add(listener)
        process.nextTick(() => listener(update()))
      },
      removeIdentityCertificateListener: (listener) => listeners.delete(listener),
    },
  }
}

/** The transport only logs a pair it cannot use, and then refuses every connection. */
function usable(pair: KeyPairPem, authorityPem: string): KeyPairPem {
  try {
    new X509Certificate(authorityPem)
    const key = createPrivateKey(pair.privateKeyPem)
    if (!new X509Certificate(pair.certificatePem).checkPrivateKey(key)) {
      throw new Error('the private key belongs to another certificate')
    }

    return pair
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', 'unusable certificate', { cause })
  }
}

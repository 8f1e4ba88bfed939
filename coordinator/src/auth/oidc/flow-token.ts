/**
 * The state of a sign-in in progress. The client carries it, encrypted and authenticated, so that
 * anonymous callers store nothing and any leader can finish the sign-in.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto'
import { KeelsonError } from '@keelson/shared/errors'

/** The secrets of an authorization code flow. */
export interface BrowserFlow {
  readonly redirectUri: string
  readonly state: string
  readonly nonce: string
  readonly verifier: string
}

/** The secrets of a device authorization flow. */
export interface DeviceFlow {
  readonly deviceCode: string
  readonly verifier: string
}

interface Flows {
  readonly browser: BrowserFlow
  readonly device: DeviceFlow
}

type Flow<K extends keyof Flows> = Flows[K] & {
  readonly tenant: string
  readonly expiresAt: number
}

const CIPHER = 'aes-256-gcm'
const IV_BYTES = 12
const TAG_BYTES = 16

/** Encrypts a flow with a key in hex. */
export function sealFlow<K extends keyof Flows>(kind: K, key: string, flow: Flow<K>): string {
  const iv = randomBytes(IV_BYTES)
  const cipher = createCipheriv(CIPHER, Buffer.from(key, 'hex'), iv).setAAD(Buffer.from(kind))
  const parts = [iv, cipher.update(JSON.stringify(flow)), cipher.final(), cipher.getAuthTag()]
  return Buffer.concat(parts).toString('base64url')
}

function decrypt(kind: string, key: string, bytes: Buffer): string {
  const iv = bytes.subarray(0, IV_BYTES)
  try {
    const decipher = createDecipheriv(CIPHER, Buffer.from(key, 'hex'), iv, {
      authTagLength: TAG_BYTES,
    })

    decipher.setAAD(Buffer.from(kind)).setAuthTag(bytes.subarray(-TAG_BYTES))
    const text = decipher.update(bytes.subarray(IV_BYTES, -TAG_BYTES))
    return Buffer.concat([text, decipher.final()]).toString()
  } catch {
    throw new KeelsonError(
      'UNAUTHENTICATED',
      'the sign-in was not started here, or the single sign-on settings have changed; sign in again',
    )
  }
}

/** Raises UNAUTHENTICATED if the token was altered, is of another kind or key, or has expired. */
export function openFlow<K extends keyof Flows>(
  kind: K,
  key: string,
  token: string,
  now: number,
): Flow<K> {
  const flow: Flow<K> = JSON.parse(decrypt(kind, key, Buffer.from(token, 'base64url')))
  if (flow.expiresAt <= now) {
    throw new KeelsonError('UNAUTHENTICATED', 'the sign-in has expired; sign in again')
  }

  return flow
}

/** The secrets that are derived from the CA key. A rotation must carry each of them over. */
import { createHash, createHmac } from 'node:crypto'
import { formatUserToken, hashSecret, type IssuedToken, type KeyPairPem } from '@keelson/shared/pki'
import type { CaRecord, StateView } from '../../state/index.ts'

/**
 * The key that keeps DRBD's shared secrets unchanged after the CA is retired. HMAC replaces a key
 * of more than 64 bytes with its hash, so the hash can stand in for the first CA's private key.
 */
export function deriveReplicationKey({ privateKeyPem, rotated }: CaRecord): string {
  return rotated?.replicationKey ?? createHash('sha256').update(privateKeyPem).digest('hex')
}

/** The admin token of this ID for a coordinator's CLI context. */
export function deriveAdminToken({ privateKeyPem }: KeyPairPem, id: string): IssuedToken {
  const secret = createHmac('sha256', privateKeyPem).update(`admin context\n${id}`).digest('hex')
  return { id, text: formatUserToken({ id, secret }), secretHash: hashSecret(secret) }
}

/** The text of a stored token that is derived from the current CA, if there is one. */
export function findDerivedToken(state: StateView): string | undefined {
  for (const { id, secretSha256, user } of state.userTokens.values()) {
    if (user !== 'admin') continue

    const derived = deriveAdminToken(state.authority.get('ca')!, id)
    if (derived.secretHash === secretSha256) return derived.text
  }

  return undefined
}

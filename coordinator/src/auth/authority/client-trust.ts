/**
 * Tracks which clients trust the new CA during a rotation, judged by their last request to this
 * coordinator.
 */
import type { CaPendingClient } from '@keelson/shared/model'
import { parseUserToken } from '@keelson/shared/pki'
import type { StateView } from '../../state/index.ts'

/** Observations by user token. They are not stored, so a new leader starts with none. */
export interface ClientTrust {
  /** Notes the CA fingerprints that an authenticated request reported, if any. */
  note(state: StateView, token: string, reported: string | undefined): void
  /** Valid tokens whose client is not known to trust the new CA, except browser sessions. */
  pending(state: StateView, now: number): readonly CaPendingClient[]
}

/** Starts with no observations. */
export function createClientTrust(): ClientTrust {
  // Keyed by the token's record, so that an entry goes with it.
  const reports = new WeakMap<object, string>()
  return {
    note(state, token, reported = '') {
      if (!state.authority.get('ca')?.next) return

      const record = state.userTokens.get(parseUserToken(token).id)
      if (record) reports.set(record, reported)
    },
    pending(state, now) {
      const next = state.authority.get('ca')?.next
      if (!next) return []
      return state.userTokens.sortedIds().flatMap((tokenId) => {
        const token = state.userTokens.get(tokenId)!
        const { expiresAt = Infinity, parentId, user } = token
        const reported = reports.get(token)
        if (expiresAt <= now || parentId || reported?.includes(next.fingerprint)) return []
        return [{ tokenId, user, reason: reasonFor(reported) }]
      })
    },
  }
}

function reasonFor(reported: string | undefined): string {
  if (reported === undefined) return 'not seen by this leader during the rotation'
  return reported === '' ? 'does not report its CAs' : 'does not trust the new CA'
}

/**
 * Reads the OIDC provider's settings from the cluster state, and determines which single sign-on
 * sessions are still valid.
 */
import type { OidcSettings, UserToken } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'

declare module './records.ts' {
  interface RecordTypes {
    readonly oidcProvider: OidcProvider
  }
}

/** ID of the only provider. */
export const OIDC_PROVIDER = 'default'

/** Contains secrets. */
export interface OidcProvider {
  readonly settings: OidcSettings
  /** Empty for a public client. */
  readonly clientSecret: string
  /** AES-256 key, in hex, for the state of sign-ins in progress. */
  readonly flowKey: string
  /** Sessions are valid only in the epoch that issued them, so one write ends them all. */
  readonly epoch: string
}

/** Undefined if single sign-on is off. */
export function oidcProviderOf(state: StateView): OidcProvider | undefined {
  return state.table('oidcProvider').get(OIDC_PROVIDER)
}

/** Whether a token is a single sign-on session that has expired or belongs to an earlier epoch. */
export function isEndedOidcSession(state: StateView, token: UserToken, now: number): boolean {
  if (token.oidcEpoch === undefined) return false
  return token.oidcEpoch !== oidcProviderOf(state)?.epoch || (token.expiresAt ?? 0) <= now
}

/** The single sign-on sessions that are still valid. */
export function activeOidcSessions(state: StateView, now: number): UserToken[] {
  return [...state.userTokens.values()].filter(
    (token) => token.oidcEpoch !== undefined && !isEndedOidcSession(state, token, now),
  )
}

/** The stored records of join tokens and user tokens. */
import type * as contract from '../gen/model/cluster.ts'

/** A token with which nodes enroll; only the hash of its secret is stored. */
export interface JoinToken extends contract.JoinToken {
  readonly secretSha256: string
}

/** A user's bearer token; only the hash of its secret is kept. */
export interface UserToken extends contract.UserToken {
  readonly secretSha256: string
  /** For a single sign-on session, the epoch of the settings that issued it. */
  readonly oidcEpoch?: string
}

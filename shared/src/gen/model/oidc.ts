// Made of keelson/v1/oidc.proto by `make gen`.
import { type Role } from './cluster.ts'

/** The access that a group grants. */
export interface OidcGroup {
  /** Name in the groups claim. */
  readonly name: string
  /** Admin, operator or viewer. */
  readonly role: Role
  /** Restricts the role to this tenant and its descendants; empty for the whole cluster. */
  readonly tenant: string
}

/** The identity provider, without the client secret. */
export interface OidcSettings {
  /** Issuer URL. It must use HTTPS unless its host is a loopback address. */
  readonly issuer: string
  /** Client ID of the cluster at the provider. */
  readonly clientId: string
  /** CA certificates (PEM) that verify the provider; empty for the public CAs. */
  readonly issuerCaPem: string
  /**
   * Scopes to request besides "openid". If empty: those of "profile", "email" and "groups" that
   * the provider offers.
   */
  readonly scopes: readonly string[]
  /** Claim with the user's name; empty means "preferred_username". */
  readonly usernameClaim: string
  /** Claim with the user's groups; empty means "groups". */
  readonly groupsClaim: string
  /** Groups that grant access, besides the tenants' groups such as "tenant-shop-admin". */
  readonly groups: readonly OidcGroup[]
  /** Lifetime of a session, from 60 to 86400; 0 means 28800. */
  readonly sessionSeconds: number
}

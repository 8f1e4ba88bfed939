/** Reads a person from the claims of an ID token and of the UserInfo endpoint. */
import { KeelsonError } from '@keelson/shared/errors'
import type { OidcSettings } from '@keelson/shared/model'

/** A user whom the provider has authenticated. */
export interface Person {
  /** The provider's stable ID. */
  readonly subject: string
  /** Such as "oidc:ada". No static token can have this prefix. */
  readonly user: string
  readonly groups: readonly string[]
}

/** Names reach logs and terminals. OpenID Connect limits a subject to 255 characters. */
function isName(value: unknown): value is string {
  return typeof value === 'string' && /^\P{C}{1,255}$/u.test(value)
}

/** Raises UNAUTHENTICATED if the subject is unusable. */
export function personOf(
  claims: Readonly<Record<string, unknown>>,
  { groupsClaim, usernameClaim }: Pick<OidcSettings, 'groupsClaim' | 'usernameClaim'>,
): Person {
  const { sub: subject } = claims
  if (!isName(subject))
    throw new KeelsonError('UNAUTHENTICATED', 'the identity provider sent an invalid "sub" claim')
  const email = claims.email_verified === true ? claims.email : undefined
  const preferred =
    usernameClaim === 'email' && claims.email_verified === false ? undefined : claims[usernameClaim]
  const name = [preferred, email].find(isName) ?? subject
  return { subject, user: `oidc:${name}`, groups: [claims[groupsClaim]].flat().filter(isName) }
}

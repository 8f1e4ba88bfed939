/** Reads a person from the claims of an ID token and of the UserInfo endpoint. */
import { KeelsonError } from '@keelson/shared/errors'
import type { OidcSettings } from '@keelson/shared/model'
import { isProfileClaim } from '../../kinds/index.ts'

/** A user whom the provider has authenticated. */
export interface Person {
  /** The provider's stable ID. */
  readonly subject: string
  /** Such as "oidc:ada". No static token can have this prefix. */
  readonly user: string
  readonly groups: readonly string[]
  /** Why the groups claim was ignored, if it was. */
  readonly unverified?: string
}

type Claims = Readonly<Record<string, unknown>>
type ClaimNames = Pick<OidcSettings, 'groupsClaim' | 'usernameClaim'>

/** Users enter these themselves, and the provider reports whether it has checked them. */
const CONTACT_CLAIMS: readonly string[] = ['email', 'phone_number']
/** Values that would be read as a group's path or as a tenant's group. */
const GROUP_LIKE = /^\/|^tenant-[^@]*$/

/** Names reach logs and terminals. OpenID Connect limits a subject to 255 characters. */
function isName(value: unknown): value is string {
  return typeof value === 'string' && /^\P{C}{1,255}$/u.test(value)
}

/** Whether the provider has verified the claim; undefined if it does not say. */
function verificationOf(claim: string, sources: readonly Claims[]): boolean | undefined {
  const value = sources.find((source) => claim in source)?.[claim]
  // A flag applies only to the value that came with it.
  const flags = sources
    .filter((source) => source[claim] === value)
    .map((source) => source[`${claim}_verified`])
    .filter((flag) => flag !== undefined)

  // Some providers send the flag as a string.
  return flags.length === 0 ? undefined : flags.every((flag) => flag === true || flag === 'true')
}

function whyUnverified(claim: string, sources: readonly Claims[]): string | undefined {
  if (isProfileClaim(claim)) {
    return `users may be able to choose their "${claim}"; an administrator must set another --groups-claim`
  }

  if (verificationOf(claim, sources) ?? !CONTACT_CLAIMS.includes(claim)) return undefined
  return `the identity provider has not verified the claim "${claim}": "${claim}_verified" is not true`
}

/** Whether the ID token lacks a claim that the UserInfo endpoint may have. */
export function needsUserInfo(
  idToken: Claims,
  { groupsClaim, usernameClaim }: ClaimNames,
): boolean {
  const flags = CONTACT_CLAIMS.includes(groupsClaim) ? [`${groupsClaim}_verified`] : []
  return ![groupsClaim, usernameClaim, ...flags].every((claim) => claim in idToken)
}

/** The ID token's claims take precedence. Raises UNAUTHENTICATED if the subject is unusable. */
export function personOf(
  idToken: Claims,
  { groupsClaim, usernameClaim }: ClaimNames,
  userInfo: Claims = {},
): Person {
  const sources = [idToken, userInfo]
  const claims = { ...userInfo, ...idToken }
  const { sub: subject } = claims
  if (!isName(subject)) {
    throw new KeelsonError('UNAUTHENTICATED', 'the identity provider sent an invalid "sub" claim')
  }

  const email = verificationOf('email', sources) && claims.email
  const preferred = verificationOf(usernameClaim, sources) !== false && claims[usernameClaim]
  const user = `oidc:${[preferred, email].find(isName) ?? subject}`
  const values = [claims[groupsClaim]].flat().filter(isName)
  const unverified = values.length > 0 && whyUnverified(groupsClaim, sources)
  if (unverified) return { subject, user, groups: [], unverified }

  const namesUser = groupsClaim === 'sub' || CONTACT_CLAIMS.includes(groupsClaim)
  const groups = namesUser ? values.filter((value) => !GROUP_LIKE.test(value)) : values
  return { subject, user, groups }
}

/** Validation of the provider's settings. */
import type { OidcGroup, OidcSettings } from '@keelson/shared/model'
import { refuseInvalid } from '../../common/refuse.ts'
import { PERSONAL_ROLES, withoutSlash } from './grants.ts'

const SESSION_SECONDS = { min: 60, default: 8 * 3600, max: 24 * 3600 }
const MAX_CA_LENGTH = 65_536
const WORD = /^[!-~]{1,256}$/

/** The standard claims that users edit in their profile, and that no provider verifies. */
const PROFILE_CLAIMS: readonly string[] = [
  'name',
  'given_name',
  'family_name',
  'middle_name',
  'nickname',
  'preferred_username',
  'profile',
  'picture',
  'website',
  'gender',
  'birthdate',
  'zoneinfo',
  'locale',
  'address',
]

/** Whether the claim is self-asserted, and so must not grant a role. */
export function isProfileClaim(claim: string): boolean {
  return PROFILE_CLAIMS.includes(claim)
}

/** Whether secrets may be sent to the URL: it uses HTTPS, or stays on this host. */
export function isSecureUrl({ hostname, protocol }: URL): boolean {
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)
  return protocol === 'https:' || (protocol === 'http:' && isLoopback)
}

function checkWord(field: string, value: string): string {
  if (!WORD.test(value)) refuseInvalid(`${field} must be 1 to 256 ASCII characters without spaces`)
  return value
}

/** Throws INVALID_ARGUMENT unless the OIDC issuer is a base URL on HTTPS, or HTTP on loopback. */
function checkIssuer(issuer: string): void {
  const url = URL.parse(checkWord('the issuer', issuer))
  if (!url || !isSecureUrl(url)) refuseInvalid('the issuer must be an https:// URL')

  if (url.username || url.password || url.search || url.hash) {
    refuseInvalid('the issuer must not contain credentials, a query or a fragment')
  }

  // Given the URL of a discovery document, the client library would skip the issuer check.
  if (url.href.includes('/.well-known/')) {
    refuseInvalid('the issuer must not include the path /.well-known/openid-configuration')
  }
}

/**
 * Validates the mappings from OIDC groups to roles. Group names must be unique, and "/ops" counts
 * as the same group as "ops". Throws INVALID_ARGUMENT.
 */
function checkGroups(groups: readonly OidcGroup[]): void {
  const groupNames = new Set<string>()
  for (const { name, role } of groups) {
    if (!/^\P{C}{1,256}$/u.test(name)) {
      refuseInvalid('a group name must be 1 to 256 printable characters')
    }

    if (groupNames.has(withoutSlash(name))) refuseInvalid(`group "${name}" is listed twice`)

    groupNames.add(withoutSlash(name))

    if (!PERSONAL_ROLES.includes(role)) {
      refuseInvalid(`group "${name}" cannot have the role ${role}; use admin, operator or viewer`)
    }
  }
}

/** Returns the settings with their defaults. Raises INVALID_ARGUMENT. */
export function admitOidcSettings(settings: OidcSettings): OidcSettings {
  const { issuerCaPem, scopes } = settings
  checkIssuer(settings.issuer)
  checkWord('the client ID', settings.clientId)
  checkGroups(settings.groups)

  if (isProfileClaim(settings.groupsClaim)) {
    refuseInvalid(
      `the claim "${settings.groupsClaim}" cannot grant roles, because users may be able to choose it; use a groups claim, "email" or "sub"`,
    )
  }

  for (const scope of scopes) checkWord('a scope', scope)

  const isCa = issuerCaPem.includes('BEGIN CERTIFICATE') && !issuerCaPem.includes('PRIVATE KEY')
  if (issuerCaPem !== '' && (!isCa || issuerCaPem.length > MAX_CA_LENGTH)) {
    refuseInvalid(
      "the issuer's CA must be at most 64 KiB of PEM certificates, without a private key",
    )
  }

  const sessionSeconds = settings.sessionSeconds || SESSION_SECONDS.default
  if (sessionSeconds < SESSION_SECONDS.min || sessionSeconds > SESSION_SECONDS.max) {
    refuseInvalid('the session lifetime must be between 1 minute and 24 hours')
  }

  return {
    ...settings,
    sessionSeconds,
    usernameClaim: checkWord('the username claim', settings.usernameClaim || 'preferred_username'),
    groupsClaim: checkWord('the groups claim', settings.groupsClaim || 'groups'),
  }
}

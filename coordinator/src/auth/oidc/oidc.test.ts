import { expect, it } from 'vitest'
import { needsUserInfo, personOf } from './claims.ts'
import { secureUrl } from './fetch.ts'
import { createSignInLimit } from './limit.ts'

it.each([
  [{ name: 'ada', groups: ['a', 7, 'b\n'] }, 'oidc:ada', ['a']],
  [{ name: 'ada\x1b[2J', groups: 'a' }, 'oidc:42', ['a']],
  [{ email: 'a@example.com', email_verified: true }, 'oidc:a@example.com', []],
  [{ email: 'a@example.com', groups: { a: true } }, 'oidc:42', []],
])(
  'derives the user name and groups from the ID token claims %j, ignoring unusable values',
  (claims, user, groups) => {
    const settings = { usernameClaim: 'name', groupsClaim: 'groups' }
    expect(personOf({ sub: '42', ...claims }, settings)).toEqual({ subject: '42', user, groups })
  },
)

const email = 'ops@example.com'

it.each<[claim: string, idToken: object, userInfo: Record<string, unknown>, groups: string[]]>([
  ['email', { email, email_verified: true }, {}, [email]],
  ['email', { email, email_verified: 'true' }, {}, [email]],
  ['email', { email }, { email, email_verified: true }, [email]],
  ['email', { email, email_verified: false }, {}, []],
  ['email', { email, email_verified: 'false' }, {}, []],
  ['email', { email }, {}, []],
  ['email', { email }, { email: 'eve@example.com', email_verified: true }, []],
  ['email', { email_verified: true }, { email }, []],
  ['email', { email, email_verified: true }, { email, email_verified: false }, []],
  ['email', { email: `/${email}`, email_verified: true }, {}, []],
  ['phone_number', { phone_number: '+1', email_verified: true }, {}, []],
  ['phone_number', { phone_number: '+1', phone_number_verified: true }, {}, ['+1']],
  ['preferred_username', { preferred_username: 'ops' }, {}, []],
  ['team', { team: 'ops', team_verified: false }, {}, []],
  ['groups', { groups: ['ops'], email_verified: false }, {}, ['ops']],
  ['sub', {}, {}, ['42']],
  ['sub', { sub: 'tenant-shop-admin' }, {}, []],
])(
  'with the groups claim "%s", the ID token %j and the UserInfo response %j, the user gets the groups %j',
  (groupsClaim, idToken, userInfo, groups) => {
    const settings = { usernameClaim: 'name', groupsClaim }
    expect(personOf({ sub: '42', ...idToken }, settings, userInfo).groups).toEqual(groups)
  },
)

it('OIDC sign-in queries UserInfo if email_verified is missing, and does not use an unverified email address as the user name', () => {
  const settings = { usernameClaim: 'email', groupsClaim: 'email' }
  expect(needsUserInfo({ email }, settings)).toBe(true)
  expect(personOf({ sub: '42', email, email_verified: 'false' }, settings)).toMatchObject({
    user: 'oidc:42',
    unverified: expect.stringContaining('"email_verified" is not true'),
  })
})

it.each(['http://id.test', 'http://127.0.0.1.id.test', 'javascript:1', ''])(
  'refuses the OIDC endpoint "%s" because it is not an HTTPS URL',
  (url) => {
    expect(() => secureUrl(url)).toThrow('without HTTPS')
  },
)

it('limits the sign-in requests per minute, both per client address and in total', () => {
  let now = 0
  const limit = createSignInLimit({ now: () => now })
  for (let count = 0; count < 300; count++) limit('a')
  expect(() => limit('a')).toThrow('too many')
  for (let count = 300; count < 3000; count++) limit(`b${count}`)
  expect(() => limit('c')).toThrow('too many')
  now += 60_000
  expect(() => limit('a')).not.toThrow()
})

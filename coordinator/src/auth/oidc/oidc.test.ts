import { expect, it } from 'vitest'
import { personOf } from './claims.ts'
import { secureUrl } from './fetch.ts'
import { createSignInLimit } from './limit.ts'

it.each([
  [{ name: 'ada', groups: ['a', 7, 'b\n'] }, 'oidc:ada', ['a']],
  [{ name: 'ada\x1b[2J', groups: 'a' }, 'oidc:42', ['a']],
  [{ email: 'a@example.com', email_verified: true }, 'oidc:a@example.com', []],
  [{ email: 'a@example.com', groups: { a: true } }, 'oidc:42', []],
])('reads the claims %j', (claims, user, groups) => {
  const settings = { usernameClaim: 'name', groupsClaim: 'groups' }
  expect(personOf({ sub: '42', ...claims }, settings)).toEqual({ subject: '42', user, groups })
})

it.each(['http://id.test', 'http://127.0.0.1.id.test', 'javascript:1', ''])(
  'refuses the endpoint "%s"',
  (url) => {
    expect(() => secureUrl(url)).toThrow('without HTTPS')
  },
)

it('limits sign-in requests per address and in total, for a minute', () => {
  let now = 0
  const limit = createSignInLimit({ now: () => now })
  for (let count = 0; count < 300; count++) limit('a')
  expect(() => limit('a')).toThrow('too many')
  for (let count = 300; count < 3000; count++) limit(`b${count}`)
  expect(() => limit('c')).toThrow('too many')
  now += 60_000
  expect(() => limit('a')).not.toThrow()
})

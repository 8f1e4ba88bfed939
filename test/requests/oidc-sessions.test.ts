/** Single sign-on sessions are limited in number, and removed when they end. */
import { tenantRequest } from '@keelson/coordinator/testing'
import type { OidcSettings, UserToken } from '@keelson/shared/model'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { decideCreateOidcSession } from '../../coordinator/src/kinds/cluster/oidc/sessions.ts'
import { oidcProviderOf, type StateView } from '../../coordinator/src/state/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'

const settings: OidcSettings = {
  issuer: 'https://id.test',
  clientId: 'keelson',
  issuerCaPem: '',
  scopes: [],
  usernameClaim: 'name',
  groupsClaim: 'groups',
  groups: [],
  sessionSeconds: 60,
}

let cluster: TestCluster
let oidcEpoch: string

beforeEach(async () => {
  cluster = await startCluster({ nodeCount: 1 })
  const { admission, pipeline } = cluster.term()
  const fields = { settings, clientSecret: '', flowKey: '', dryRun: false }
  await pipeline.submit(admission.plain('SetOidcSettings', 'user/admin', fields))
  oidcEpoch = oidcProviderOf(cluster.state)!.epoch
})
afterEach(() => cluster[Symbol.asyncDispose]())

function sessionOf(id: string, fields: Partial<UserToken> = {}): UserToken {
  const createdAt = cluster.clock.now()
  return {
    id,
    createdAt,
    expiresAt: createdAt + 60_000,
    user: 'oidc:ada',
    role: 'admin',
    secretSha256: '',
    oidcSubject: 'ada',
    oidcEpoch,
    ...fields,
  }
}

async function signIn(id: string, fields: Partial<UserToken> = {}): Promise<void> {
  const { admission, pipeline } = cluster.term()
  const session = sessionOf(id, fields)
  await pipeline.submit(admission.plain('CreateOidcSession', 'user/oidc:ada', { session }))
}

it("a sign-in beyond a user's session limit ends the oldest session and the browser sessions derived from it", async () => {
  await signIn('other', { oidcSubject: 'lee' })
  await signIn('first')
  await cluster.wait(1)
  for (let count = 0; count < 40; count++) await signIn(`tab${count}`, { parentId: 'first' })
  expect(cluster.state.userTokens.size).toBe(1 + 32)
  expect(cluster.state.userTokens.has('first')).toBe(true)
  await signIn('second')
  expect(cluster.state.userTokens.sortedIds()).toEqual(['other', 'second'])
})

it('refuses a new session when the cluster has reached its session limit', () => {
  const sessions = Array.from({ length: 10_000 }, (_, n) =>
    sessionOf(`${n}`, { oidcSubject: `${n}` }),
  )

  const full: StateView = Object.create(cluster.state, { userTokens: { value: sessions } })
  const { admission } = cluster.term()
  const command = admission.plain('CreateOidcSession', 'user/ada', { session: sessionOf('new') })
  expect(() => decideCreateOidcSession(full, command)).toThrow('limit of 10000')
})

it('lets other users sign in while one tenant is at its session limit', async () => {
  for (const name of ['shop', 'shop-web', 'bank']) {
    await cluster.call('CreateTenant', tenantRequest(name))
  }

  const sessions = Array.from({ length: 10_000 }, (_, n) =>
    sessionOf(`${n}`, { oidcSubject: `${n}`, tenant: 'shop' }),
  )

  const full: StateView = Object.create(cluster.state, { userTokens: { value: sessions } })
  const { admission } = cluster.term()

  function attempt(fields: Partial<UserToken>): void {
    const session = sessionOf('new', fields)
    decideCreateOidcSession(full, admission.plain('CreateOidcSession', 'user/ada', { session }))
  }

  expect(() => attempt({ tenant: 'shop' })).toThrow('tenant "shop" has reached its limit')
  for (const fields of [{}, { tenant: 'bank' }, { tenant: 'shop-web' }]) attempt(fields)
})

it('removes sessions that have expired or lost their provider', async () => {
  await signIn('short')
  await signIn('long', { expiresAt: cluster.clock.now() + 3_600_000 })
  await cluster.wait(80)
  expect(cluster.state.userTokens.sortedIds()).toEqual(['long'])
  await cluster.call('DeleteOidcSettings', {})
  await expect(signIn('late')).rejects.toThrow('settings have changed')
  await cluster.wait(20)
  expect(cluster.state.userTokens.size).toBe(0)
})

it('does not count a session as a replacement for the last admin token', async () => {
  await cluster.call('CreateUserToken', { user: 'admin', role: 'ROLE_ADMIN' })
  const [id] = cluster.state.userTokens.sortedIds()
  await signIn('session', { expiresAt: cluster.clock.now() + 2 * 86_400_000 })
  await expect(cluster.call('DeleteUserToken', { id })).rejects.toThrow('the last admin token')
})

/** Both flows against oidc-provider, with coordinators and the CLI in this process. */
import { copyFile, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { systemClock } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal } from '../../cli/src/testing/index.ts'
import type { Coordinator } from '../../coordinator/src/server/coordinator.ts'
import { createCoordinatorTestbed, send } from '../../coordinator/src/server/coordinator-fixture.ts'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { access, until } from '../programs/index.ts'
import {
  CLIENT_SECRET,
  type Faults,
  newSigningKey,
  startProvider,
  type TestProvider,
} from './provider.ts'
import { visitProvider } from './user.ts'

const DISCOVERY = '/.well-known/openid-configuration'
const site = createCoordinatorTestbed()
let coordinator: Coordinator
let provider: TestProvider
let ca: string
let standbyPort: number

interface Result {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

function startCli(line: string, config: string) {
  const terminal = createTestTerminal({ env: { KEELSON_CONFIG: config } })
  const { output } = terminal
  const done = runCli(line.split(' '), terminal).then((code): Result => ({ code, ...output }))
  const link = (): Promise<string> => until('a link', () => /https:\S+/.exec(output.stderr)?.[0])
  return { output, done, link }
}

async function keelson(line: string, config = site.contextFile): Promise<string> {
  const { code, stderr, stdout } = await startCli(line, config).done
  if (code !== 0) throw new Error(stderr)
  return stdout
}

async function login(fields: Record<string, string>, config: string, flags = ''): Promise<Result> {
  const { done, link } = startCli(`login ${flags}`.trim(), config)
  await visitProvider(provider, await link(), fields)
  return done
}

async function copyOfContext(name: string): Promise<string> {
  const path = join(site.path, name)
  await copyFile(site.contextFile, path)
  return path
}

/** Makes the console's calls, and keeps its cookie. */
function openConsole(port = coordinator.port, authority = ca) {
  const origin = `https://127.0.0.1:${port}`
  const headers = { origin, cookie: '' }
  const open = (method: string, body: object = {}) =>
    send(`${origin}/keelson.v1.${method}`, { ca: authority, headers, agent: false }, body)

  async function call(method: string, body: object = {}) {
    const response = await open(method, body)
    headers.cookie = response.headers['set-cookie']?.[0]?.split(';')[0] ?? headers.cookie
    const answer = await text(response)
    if (response.statusCode === 200) return JSON.parse(answer)
    throw new Error(`${response.statusCode} ${JSON.parse(answer).message}`)
  }

  async function authorize(user: string, tenant = '') {
    const begun = await call('OidcService/BeginBrowserSignIn', { tenant })
    const callbackQuery = await visitProvider(provider, begun.authorizationUrl, { login: user })
    return { flowToken: begun.flowToken as string, callbackQuery }
  }

  const finish = (request: object) => call('OidcService/FinishBrowserSignIn', request)
  return {
    open,
    call,
    authorize,
    finish,
    signIn: async (user: string, tenant = '') =>
      (await finish(await authorize(user, tenant))).userToken,
    identity: () => call('ClusterService/GetIdentity'),
  }
}

function skipMinutes(minutes: number): void {
  vi.spyOn(systemClock, 'now').mockImplementation(() => Date.now() + minutes * 60_000)
}

beforeAll(async () => {
  coordinator = await site.start('alone', '--cli-context', site.contextFile)
  ca = (await site.readContext()).ca
  standbyPort = await freePort()
  provider = await startProvider(
    [coordinator.port, standbyPort].map((port) => `https://127.0.0.1:${port}`),
  )
  for (const tenant of ['shop', 'bank']) await keelson(`tenant create ${tenant}`)
})

beforeEach(async () => {
  provider.faults = {}
  await keelson('cluster oidc disable')
  await keelson(provider.setCommand.join(' '))
})

afterEach(() => {
  vi.restoreAllMocks()
})

afterAll(async () => {
  await coordinator.stop()
  await provider[Symbol.asyncDispose]()
  site.remove()
})

// First, because the log summarizes refusals after 30 in a minute.
it("records successful and refused sign-ins in the audit log, with the user's identity", async () => {
  const page = openConsole()
  await expect(page.signIn('eve')).rejects.toThrow('403')
  await expect(page.finish({ flowToken: 'none' })).rejects.toThrow('401')

  const { flowToken } = await page.call('OidcService/BeginDeviceSignIn')
  await page.call('OidcService/FinishDeviceSignIn', { flowToken })
  await login({ login: 'lee' }, await copyOfContext('audited.yaml'))

  const { id: tokenId } = await page.signIn('ada')
  const { entries } = await page.call('AuditService/ListAuditEntries', { method: 'SignIn' })
  expect(entries).toMatchObject([
    { actor: 'user/oidc:eve', code: 'PERMISSION_DENIED', address: '127.0.0.1' },
    { actor: 'anonymous', code: 'UNAUTHENTICATED' },
    { actor: 'user/oidc:lee', code: 'OK', method: 'FinishDeviceSignIn', tenant: 'shop' },
    { actor: 'user/oidc:ada', code: 'OK', method: 'FinishBrowserSignIn', role: 'admin', tokenId },
  ])

  const whole = JSON.stringify(await page.call('AuditService/ListAuditEntries'))
  expect(whole).toContain('SetOidcSettings')
  for (const secret of [CLIENT_SECRET, flowToken, 'kut.']) expect(whole).not.toContain(secret)
})

describe('the authorization code flow', () => {
  it("grants the role and tenant of the user's group, and accepts each code only once", async () => {
    const page = openConsole()
    const response = await page.authorize('lee')
    await page.finish(response)
    expect(await page.identity()).toMatchObject({
      user: 'oidc:lee',
      role: 'ROLE_OPERATOR',
      tenant: 'shop',
    })
    await expect(page.call('OidcService/GetOidcSettings')).rejects.toThrow('403')
    await expect(openConsole().finish(response)).rejects.toThrow(/^401 .*invalid_grant/)
  })

  it('works with a public client', async () => {
    await keelson('cluster oidc set --client-id public --public-client')
    expect(await openConsole().signIn('ada')).toMatchObject({ role: 'ROLE_ADMIN' })
  })

  it.each<[string, Faults, RegExp]>([
    ['issuer', { claims: { iss: 'https://other.test' } }, /^401 .*"iss"/],
    ['audience', { claims: { aud: 'other' } }, /^401 .*"aud"/],
    ['nonce', { claims: { nonce: 'other' } }, /^401 .*"nonce"/],
    ['expiry', { claims: { exp: 1 } }, /^401 .*"exp"/],
    ['signature', { signingKey: newSigningKey() }, /^401 .*signature verification failed/],
    ['UserInfo subject', { fields: { '/me': { sub: 'lee' } } }, /^401 .*"sub"/],
    [
      'discovered issuer',
      { fields: { [DISCOVERY]: { issuer: 'https://other.test' } } },
      /does not match the expected issuer/,
    ],
    ['response size', { fields: { '/me': { more: 'x'.repeat(2 ** 20) } } }, /larger than 1 MiB/],
  ])('refuses a wrong %s', async (_, faults, message) => {
    provider.faults = faults
    const page = openConsole()
    await expect(page.signIn('ada')).rejects.toThrow(message)
    await expect(page.identity()).rejects.toThrow('401')
  })

  it('refuses the state of another flow, and an altered or expired flow', async () => {
    const page = openConsole()
    const [own, other] = [await page.authorize('ada'), await page.authorize('lee')]
    await expect(page.finish({ ...other, flowToken: own.flowToken })).rejects.toThrow('"state"')

    const device = await page.call('OidcService/BeginDeviceSignIn')
    for (const flowToken of ['', `AAAA${own.flowToken}`, device.flowToken]) {
      await expect(page.finish({ ...own, flowToken })).rejects.toThrow('was not started here')
    }

    skipMinutes(11)
    await expect(page.finish(own)).rejects.toThrow('the sign-in has expired')
  })

  it.each([
    ['eve', '', '403 no group of "oidc:eve" grants access to this cluster'],
    ['lee', 'root', '403 no group of "oidc:lee" grants access to tenant "root"'],
    ['ada', 'none', '404 tenant "none" does not exist'],
  ])('refuses %s for tenant "%s"', async (user, tenant, message) => {
    await expect(openConsole().signIn(user, tenant)).rejects.toThrow(message)
  })

  it('can begin through a standby coordinator, and finish after a leader change', async () => {
    await using etcd = await startEtcd()
    const config = join(site.path, 'shared.yaml')
    const startOn = (port: number, ...flags: string[]): Promise<Coordinator> =>
      site.start(
        `c${port}`,
        `--store=etcd://${etcd.endpoint}/oidc`,
        `--listen=127.0.0.1:${port}`,
        ...flags,
      )

    const leader = await startOn(await freePort(), '--cli-context', config)
    await keelson(provider.setCommand.join(' '), config)

    const next = startOn(standbyPort)
    const { authority } = await access(config)
    const [early, late] = [openConsole(standbyPort, authority), openConsole(standbyPort, authority)]
    await expect.poll(() => early.call('OidcService/GetSignInOptions')).toEqual({ oidc: true })
    await early.signIn('ada')

    const response = await late.authorize('ada')
    await leader.stop()

    await using _successor = { [Symbol.asyncDispose]: (await next).stop }
    await late.finish(response)
    for (const page of [early, late]) expect((await page.identity()).user).toBe('oidc:ada')
  })
})

describe('a session', () => {
  it('keeps working while the OIDC provider is down, whereas a new sign-in reports the outage', async () => {
    const page = openConsole()
    await page.signIn('ada')
    provider.faults = { isDown: true }

    const { requestCount } = provider
    expect((await page.identity()).user).toBe('oidc:ada')
    expect(provider.requestCount).toBe(requestCount)

    const message = `the identity provider at ${provider.issuer} is unavailable`
    await expect(page.signIn('ada')).rejects.toThrow(message)
    await expect(keelson('login')).rejects.toThrow(message)
    expect(await keelson('cluster oidc set --remove-group ops')).toContain('Sessions ended: 1.')
  })

  it.each<[string, (id: string) => unknown]>([
    ['it expires', () => skipMinutes(8 * 60)],
    ['it is revoked', (id) => keelson(`cluster token delete ${id}`)],
    ['its group loses its role', () => keelson('cluster oidc set --group ops=viewer')],
    ['single sign-on is turned off', () => keelson('cluster oidc disable')],
  ])('ends with its streams when %s', async (_, end) => {
    const page = openConsole()
    const { id } = await page.signIn('ada')
    const stream = await page.open('ClusterService/WatchChanges')
    expect(stream.statusCode).toBe(200)
    await end(id)
    expect(await text(stream)).toContain('the token is not known, or has expired')
    expect(await keelson('cluster token list')).not.toContain(id)
    await keelson(provider.setCommand.join(' '))
    await expect(page.identity()).rejects.toThrow('401')
    await page.call('ClusterService/SignIn', { token: (await site.readContext()).admin })
    expect((await page.identity()).user).toBe('admin')
  })

  it('stays valid after a dry run of an OIDC settings change, and after a real change that removes no access', async () => {
    const page = openConsole()
    await page.signIn('ada')

    for (const change of ['disable', 'set --remove-group ops']) {
      expect(await keelson(`cluster oidc ${change} --dry-run`)).toContain('would end: 1.')
    }

    await keelson('cluster oidc set --group marketing=viewer:bank --session-lifetime 1h')
    expect((await page.identity()).user).toBe('oidc:ada')
    expect(await page.signIn('eve')).toMatchObject({ role: 'ROLE_VIEWER', tenant: 'bank' })
  })
})

describe('keelson login', () => {
  it('creates a private context, switches tenants, opens the console and logs out', async () => {
    const [config, caFile] = [join(site.path, 'new/config.yaml'), join(site.path, 'ca.pem')]
    await writeFile(caFile, ca)
    await expect(keelson('login', config)).rejects.toThrow('--server HOST:PORT --ca FILE')

    const flags = `--server 127.0.0.1:${coordinator.port} --ca ${caFile}`
    const { stdout } = await login({ login: 'lee' }, config, flags)
    expect(stdout).toMatch(/oidc:lee\n.*operator\n.*shop\n[\s\S]*--tenant: bank/)
    expect((await stat(config)).mode & 0o777).toBe(0o600)

    const switched = await login({ login: 'lee' }, config, '--tenant bank -o json')
    expect(switched.stdout + switched.stderr).not.toContain('kut.')
    expect(await keelson('whoami', config)).toMatch(/oidc:lee\n.*viewer\n.*bank\n.*lee\n/)
    expect(await keelson('cluster oidc show')).toMatch(/Active sessions:? +1\n/)

    const page = openConsole()
    const code = (await keelson('console', config)).trim().split('/').at(-1)
    await page.call('ClusterService/SignIn', { code })
    expect(await page.identity()).toMatchObject({ user: 'oidc:lee', tenant: 'bank' })
    await keelson('logout', config)
    await expect(page.identity()).rejects.toThrow('401')
    expect(await readFile(config, 'utf8')).not.toContain('kut.')
  })

  it("waits through a provider outage, and uses the context's static token again only after logout", async () => {
    const config = await copyOfContext('static.yaml')
    const { done, link, output } = startCli('login', config)
    const url = await link()
    provider.faults = { isDown: true }
    await expect.poll(() => output.stderr).toContain('still waiting')
    provider.faults = {}
    await visitProvider(provider, url, { login: 'lee' })
    expect((await done).code).toBe(0)
    skipMinutes(8 * 60)
    await expect(keelson('whoami', config)).rejects.toThrow('run: keelson login')
    expect(await keelson('logout', config)).toContain('Signed out')
    expect(await keelson('logout', config)).toContain('has no session')
    expect(await keelson('whoami -o name', config)).toBe('admin\n')
  })

  it('is told to wait, or to slow down, until the user approves', async () => {
    const { call } = openConsole()
    const { flowToken } = await call('OidcService/BeginDeviceSignIn')
    expect(await call('OidcService/FinishDeviceSignIn', { flowToken })).toEqual({})
    provider.faults = { fields: { '/token': { error: 'slow_down' } } }
    expect(await call('OidcService/FinishDeviceSignIn', { flowToken })).toEqual({ slowDown: true })
  })

  it.each<[string, Record<string, string>, Faults]>([
    ['access_denied', { abort: 'yes' }, {}],
    ['marketing, tenant-gone-admin', { login: 'eve' }, {}],
    ['"aud"', { login: 'ada' }, { claims: { aud: 'other' } }],
    ['no ID token', { login: 'ada' }, { fields: { '/token': { id_token: undefined } } }],
  ])('fails with %s, and keeps the context file', async (message, fields, faults) => {
    const config = await copyOfContext('refused.yaml')
    provider.faults = faults

    const { code, stderr } = await login(fields, config)
    expect(code).not.toBe(0)
    expect(stderr).toContain(message)
    expect(await readFile(config, 'utf8')).toBe(await readFile(site.contextFile, 'utf8'))
  })
})

it.each([
  ['--issuer ISSUER/other', 'HTTP status 404'],
  [`--issuer ISSUER${DISCOVERY}`, 'must not include the path'],
  ['--issuer-ca /dev/null', 'certificate'],
  ['--client-id public', 'belongs to another issuer or client ID'],
  ['--group a=fencer', 'is not GROUP=ROLE'],
  ['--group a=admin:none', 'tenant "none" does not exist'],
  ['--group /ops=viewer', 'is listed twice'],
  ['--remove-group none', 'is not configured'],
  ['--session-lifetime 2d', 'between 1 minute and 24 hours'],
])('refuses the setting %s', async (flags, message) => {
  const before = await keelson('cluster oidc show -o json')
  expect(before).not.toContain(CLIENT_SECRET)
  const line = `cluster oidc set ${flags.replace('ISSUER', provider.issuer)}`
  await expect(keelson(line)).rejects.toThrow(message)
  expect(await keelson('cluster oidc show -o json')).toBe(before)
})

/** What a browser needs of coordinators: a way in, a word for each change, any one of several. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { connect, type PeerCertificate } from 'node:tls'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startEtcd } from '../store/etcd/fixture.ts'
import type { Coordinator } from './coordinator.ts'
import { createCoordinatorTestbed, send } from './coordinator-fixture.ts'

const CLUSTER = '/keelson.v1.ClusterService'
const CONSOLE = 'console.test'

const site = createCoordinatorTestbed()
const parts = { clock: systemClock, rng: systemRng }
let coordinator: Coordinator
let ca: string
let admin: string

beforeAll(async () => {
  const others = await loadAuthority(await createAuthority({ ...parts, name: 'Others' }), parts)
  const { certificatePem, privateKeyPem } = await issueServerCertificate(others, {
    commonName: CONSOLE,
    dnsNames: [CONSOLE],
    ipAddresses: [],
    validForMs: 3_600_000,
  })

  const [cert, key] = [join(site.path, 'cert.pem'), join(site.path, 'key.pem')]
  await writeFile(cert, certificatePem)
  await writeFile(key, privateKeyPem)

  const files = ['--console-cert', cert, '--console-key', key]
  coordinator = await site.start('alone', '--cli-context', site.contextFile, ...files)
  ;({ admin, ca } = await site.readContext())
})

afterAll(async () => {
  await coordinator.stop()
  site.remove()
})

/** A browser with a page of a coordinator in it: it sends its origin, and keeps one cookie. */
function openBrowser(port = coordinator.port) {
  const origin = `https://127.0.0.1:${port}`
  let cookie: string | undefined

  return async (
    path: string,
    body: object = {},
    headers: Readonly<Record<string, string>> = {},
  ) => {
    const kept = cookie === undefined ? {} : { cookie }
    const response = await send(
      `${origin}${path}`,
      { ca, headers: { origin, ...kept, ...headers } },
      body,
    )

    const [set] = response.headers['set-cookie'] ?? []
    if (set !== undefined) cookie = set.split(';')[0]

    const said = await text(response)
    return { status: response.statusCode, set, answer: JSON.parse(said || '{}') }
  }
}

const codeFor = async (token: string) => {
  const headers = { authorization: `Bearer ${token}` }
  return (await openBrowser()(`${CLUSTER}/CreateSignInCode`, {}, headers)).answer.code as string
}

describe('signing in from a browser', () => {
  it('accepts a sign-in code only once, and sets a session cookie that other origins cannot use', async () => {
    const ask = openBrowser()
    expect(await ask(`${CLUSTER}/GetIdentity`)).toMatchObject({ status: 401 })

    const code = await codeFor(admin)
    const entered = await ask(`${CLUSTER}/SignIn`, { code })
    expect(entered).toMatchObject({ status: 200, answer: { expiresAt: expect.any(String) } })
    expect(entered.set).toMatch(/^__Host-keelson-\w{8}=kut\..*; HttpOnly; Secure; SameSite=Strict$/)

    const { answer } = await ask(`${CLUSTER}/GetIdentity`)
    expect(answer).toMatchObject({ user: 'admin', role: 'ROLE_ADMIN' })
    expect(answer.methods).toEqual(expect.arrayContaining(['DrainNode', 'ListVolumes']))

    const other = await ask(`${CLUSTER}/GetIdentity`, {}, { origin: 'https://elsewhere.test' })
    expect(other).toMatchObject({ status: 403 })

    const again = await openBrowser()(`${CLUSTER}/SignIn`, { code })
    expect(again.answer.message).toMatch(/^the sign-in link has expired/)
  })

  it('grants the identity and role of the token, and no more', async () => {
    const headers = { authorization: `Bearer ${admin}` }
    const wanted = { user: 'eve', role: 'viewer' }
    const made = await openBrowser()(`${CLUSTER}/CreateUserToken`, wanted, headers)
    const ask = openBrowser()
    await ask(`${CLUSTER}/SignIn`, { token: made.answer.token })

    const { answer } = await ask(`${CLUSTER}/GetIdentity`)
    expect(answer).toMatchObject({ user: 'eve', role: 'ROLE_VIEWER' })
    expect(answer.methods).not.toContain('DrainNode')
    expect(await ask(`${CLUSTER}/CreateUserToken`, wanted)).toMatchObject({ status: 403 })
  })

  it('is undone by signing out, for that browser only', async () => {
    const [ask, other] = [openBrowser(), openBrowser()]
    for (const one of [ask, other]) await one(`${CLUSTER}/SignIn`, { code: await codeFor(admin) })
    expect(await ask(`${CLUSTER}/SignOut`)).toMatchObject({ status: 200 })
    expect(await ask(`${CLUSTER}/GetIdentity`)).toMatchObject({ status: 401 })
    expect(await other(`${CLUSTER}/GetIdentity`)).toMatchObject({ status: 200 })
  })
})

describe('browser access that was granted with a token', () => {
  const callAs = (token: string, method: string, body: object = {}) =>
    openBrowser()(`${CLUSTER}/${method}`, body, { authorization: `Bearer ${token}` })

  const createToken = async (validForSeconds = 0) =>
    (await callAs(admin, 'CreateUserToken', { user: 'kim', role: 'viewer', validForSeconds }))
      .answer

  it('is revoked when the token is deleted, including its sessions, sign-in codes and open streams', async () => {
    const { token, userToken } = await createToken()
    const ask = openBrowser()
    await ask(`${CLUSTER}/SignIn`, { token })

    const code = await codeFor(token)
    const url = `https://127.0.0.1:${coordinator.port}/keelson.v1.VolumeService/WatchVolumes`
    const idle = await send(url, { ca, headers: { authorization: `Bearer ${token}` } }, {})
    expect(idle.statusCode).toBe(200)
    await callAs(admin, 'DeleteUserToken', { id: userToken.id })
    expect(await ask(`${CLUSTER}/GetIdentity`)).toMatchObject({ status: 401 })
    expect(await openBrowser()(`${CLUSTER}/SignIn`, { code })).toMatchObject({ status: 401 })
    expect(await text(idle)).toContain('"code":16')
  })

  it('expires with the token, and cannot be extended by signing in again from the session', async () => {
    const { token, userToken } = await createToken(600)
    const ask = openBrowser()
    const { answer, set } = await ask(`${CLUSTER}/SignIn`, { token })
    expect(answer.expiresAt).toBe(userToken.expiresAt)

    const session = /=(kut[^;]*)/.exec(set!)![1]
    expect(await ask(`${CLUSTER}/SignIn`, { token: session })).toMatchObject({ status: 403 })
    expect(await ask(`${CLUSTER}/CreateSignInCode`)).toMatchObject({ status: 403 })
  })

  it('is limited to a number of sign-in codes and sessions per token, without affecting other tokens', async () => {
    const { token, userToken } = await createToken()
    const codes: string[] = []
    while (codes.length < 32) codes.push(await codeFor(token))
    expect((await callAs(token, 'CreateSignInCode')).answer.message).toContain('32 unused')
    expect(await callAs(admin, 'CreateSignInCode')).toMatchObject({ status: 200 })

    const first = openBrowser()
    await first(`${CLUSTER}/SignIn`, { token })
    for (const code of codes) await openBrowser()(`${CLUSTER}/SignIn`, { code })
    expect(await first(`${CLUSTER}/GetIdentity`)).toMatchObject({ status: 401 })

    const tokens: { parentId?: string }[] = (await callAs(admin, 'ListUserTokens')).answer
      .userTokens

    expect(tokens.filter(({ parentId }) => parentId === userToken.id)).toHaveLength(32)
  })
})

it('WatchChanges sends the current revision first, and then the kinds of resources that change', async () => {
  const headers = { authorization: `Bearer ${admin}` }
  const origin = `https://127.0.0.1:${coordinator.port}`
  const watch = await send(`${origin}${CLUSTER}/WatchChanges`, { ca, headers }, {})
  const lines = createInterface({ input: watch })[Symbol.asyncIterator]()
  const next = async () => JSON.parse((await lines.next()).value ?? '').result
  const first = await next()
  expect(first.kinds).toBeUndefined()

  const storageClass = { name: 'fast', spec: { replicas: 2 } }
  await send(
    `${origin}/keelson.v1.StorageClassService/CreateStorageClass`,
    { ca, headers },
    storageClass,
  )

  const { kinds, resourceVersion } = await next()
  expect(kinds).toEqual(expect.arrayContaining(['class', 'event']))
  expect(Number(resourceVersion)).toBeGreaterThan(Number(first.resourceVersion))
  watch.destroy()
})

it('the TLS certificate for browsers is presented only to clients that request its host name through SNI', async () => {
  const issuerFor = (servername?: string) =>
    new Promise<string | undefined>((resolve, reject) => {
      const options = { host: '127.0.0.1', port: coordinator.port, rejectUnauthorized: false }
      const socket = connect({ ...options, ...(servername && { servername }) }, () => {
        const { issuer }: PeerCertificate = socket.getPeerCertificate()
        socket.destroy()
        resolve(issuer.CN?.toString())
      })

      socket.on('error', reject)
    })

  expect(await issuerFor(CONSOLE)).toBe('Others')
  expect(await issuerFor('localhost')).toMatch(/^Keelson /)
  expect(await issuerFor()).toMatch(/^Keelson /)
})

it('a TLS certificate for browsers is refused if it covers a host name that nodes connect to', async () => {
  const files = ['cert', 'key'].flatMap((one) => [
    `--console-${one}`,
    join(site.path, `${one}.pem`),
  ])

  const started = site.start('wrong', ...files, '--advertise', CONSOLE)
  await expect(started).rejects.toThrow(`the console certificate covers ${CONSOLE}`)
})

it("any coordinator answers a browser's calls, by forwarding them to the leader", async () => {
  await using etcd = await startEtcd()
  const store = ['--store', `etcd://${etcd.endpoint}/pages`]
  const [first, second] = [await freePort(), await freePort()]
  const context = ['--cli-context', site.contextFile]
  const leader = await site.start('first', ...store, ...context, '--listen', `127.0.0.1:${first}`)
  const own = { admin, ca }

  ;({ admin, ca } = await site.readContext())

  const next = site.start('second', ...store, '--listen', `127.0.0.1:${second}`)
  const ask = openBrowser(second)
  const enter = () =>
    ask(`${CLUSTER}/SignIn`, { token: admin }).then(
      ({ status }) => status,
      () => 0,
    )

  await expect.poll(enter).toBe(200)

  const { answer } = await ask(`${CLUSTER}/GetClusterStatus`)
  expect(answer.status.leader).toBe(`127.0.0.1:${first}`)
  await leader.stop()

  const leading = await next

  // The page stays signed in: its token is in the store that both share.
  const status = await ask(`${CLUSTER}/GetClusterStatus`)
  expect(status.answer.status.leader).toBe(`127.0.0.1:${second}`)
  await leading.stop()
  ;({ admin, ca } = own)
})

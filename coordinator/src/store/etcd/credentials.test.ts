/** How connections to etcd prove who they are, while certificates, tokens and users change. */
import { generateKeyPairSync } from 'node:crypto'
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KVService } from '@keelson/shared/etcd-api'
import {
  createAuthority,
  createSigningRequest,
  issueServerCertificate,
  type KeyPairPem,
  loadAuthority,
  signAgentCertificate,
} from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createEtcdClient, type EtcdClient } from './client.ts'
import type { TlsFiles } from './credentials.ts'
import { openEtcdStore } from './etcd.ts'
import { startEtcd, startSecureEtcd, type TestEtcd } from './fixture.ts'
import { rangeRequest } from './transactions.ts'

const HOUR_MS = 3_600_000
let directory: string
let etcd: TestEtcd
let client: EtcdClient | undefined
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-etcd-credentials-'))
})
afterEach(async () => {
  client?.close()
  client = undefined
  await etcd[Symbol.asyncDispose]()
  await rm(directory, { recursive: true })
})

/** Replaces a file as a whole. */
async function put(name: string, content: string): Promise<string> {
  const path = join(directory, name)
  await writeFile(`${path}.new`, content)
  await rename(`${path}.new`, path)
  return path
}

const read = (client: EtcdClient) => client.call(KVService.range, rangeRequest('/a'))

describe('the client of an etcd that requires certificates', () => {
  let pair: KeyPairPem
  let tls: Required<TlsFiles>
  beforeEach(async () => {
    pair = await createAuthority({ clock: systemClock, rng: systemRng, name: 'Etcd' })
    const server = await issueServerCertificate(await authority(), {
      commonName: 'member',
      dnsNames: ['localhost'],
      ipAddresses: ['127.0.0.1'],
      validForMs: HOUR_MS,
    })

    const authorityFile = await put('ca.pem', pair.certificatePem)
    tls = { authorityFile, ...(await renew()) }

    const certificateFile = await put('etcd.pem', server.certificatePem)
    const keyFile = await put('etcd.key', server.privateKeyPem)
    etcd = await startSecureEtcd({ authorityFile, certificateFile, keyFile }, tls)
  })

  const authority = (ageMs = 0) =>
    loadAuthority(pair, {
      clock: { ...systemClock, now: () => Date.now() - ageMs },
      rng: systemRng,
    })

  /** Gives the coordinator a certificate that was made so long ago, for an hour. */
  async function renew(ageMs = 0) {
    const { csrPem, privateKeyPem } = await createSigningRequest('coordinator')
    const certificatePem = await signAgentCertificate(await authority(ageMs), csrPem, {
      nodeName: 'coordinator',
      clusterId: 'c1',
      validForMs: HOUR_MS,
    })

    return {
      certificateFile: await put('own.pem', certificatePem),
      keyFile: await put('own.key', privateKeyPem),
    }
  }

  it('names an expired certificate in its error, and picks up the renewed file', async () => {
    await renew(2 * HOUR_MS)
    client = await createEtcdClient({ endpoints: [etcd.endpoint], tls })
    await expect(read(client)).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringMatching(
        /^the etcd client certificate is not usable: .*own\.pem expired at 2/,
      ),
    })
    await renew()
    await expect.poll(() => read(client!).then(() => 'served', String)).toBe('served')
  })

  it('refuses a key that does not match the certificate', async () => {
    const { privateKeyPem } = await createSigningRequest('coordinator')
    await put('own.key', privateKeyPem)
    const making = createEtcdClient({ endpoints: [etcd.endpoint], tls })
    await expect(making).rejects.toThrow('own.key is not the key of')
  })
})

/** Calls the administration of etcd, as root once there is one. */
async function administer(path: string, body: object, token?: string): Promise<{ token?: string }> {
  const url = `http://${etcd.endpoint}/v3/auth/${path}`
  const headers = token === undefined ? {} : { authorization: token }
  const answer = await fetch(url, { method: 'POST', body: JSON.stringify(body), headers })
  expect([path, answer.status]).toEqual([path, 200])
  return answer.json() as Promise<{ token?: string }>
}

describe('the client of an etcd that invalidates tokens whenever its users change', () => {
  it('gets a new auth token, and commits no transaction twice', async () => {
    const keys = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    })

    const files = [await put('jwt.pub', keys.publicKey), await put('jwt.key', keys.privateKey)]
    const jwt = `jwt,pub-key=${files[0]},priv-key=${files[1]},sign-method=RS256,ttl=10m`
    etcd = await startEtcd('--auth-token', jwt)
    await administer('user/add', { name: 'root', password: 'admin' })
    await administer('user/grant', { user: 'root', role: 'root' })
    await administer('enable', {})

    const user = { name: 'root', passwordFile: await put('password', 'admin\n') }
    client = await createEtcdClient({ endpoints: [etcd.endpoint], user })

    const store = await openEtcdStore(client, { clock: systemClock, rng: systemRng })
    const write = (value: string) =>
      store.commit({ guards: [], operations: [{ type: 'put', key: 'a', value }] })

    expect(await write('before')).toBe(1)

    const { token } = await administer('authenticate', { name: 'root', password: 'admin' })
    await administer('user/add', { name: 'ada', password: 'x' }, token)
    expect(await Promise.all([write('after'), write('later')])).toEqual([2, 3])
    expect(await store.get('a')).toMatchObject({ value: 'later', modRevision: 3 })
    await store.close()
  })
})

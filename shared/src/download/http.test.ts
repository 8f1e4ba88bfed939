import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo, Server } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createAuthority, issueServerCertificate, loadAuthority } from '../pki/index.ts'
import { systemClock, systemRng } from '../runtime/index.ts'
import { openUrl } from './http.ts'

const mirror = createServer(({ headers, url = '' }, response) => {
  const [, route, number] = /^\/(\w+)\/?(\d*)/.exec(url) ?? []
  const redirect = (location: string) => response.writeHead(302, { location }).end()
  if (!headers['user-agent'] || !headers.accept) response.writeHead(403).end()
  else if (route === 'status') response.writeHead(Number(number)).end()
  else if (route === 'hops' && number !== '0') redirect(String(Number(number) - 1))
  else if (route === 'ftp') redirect(`ftp://${address}/disk`)
  else response.end('disk')
})

let address: string

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function read(url: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
  return text(await openUrl(new URL(url), new AbortController().signal, env))
}

beforeAll(async () => {
  address = await listen(mirror)
})
afterAll(() => void mirror.close())

it('a download sends a User-Agent header, and follows a chain of 50 relative redirects', async () => {
  expect(await read(`http://${address}/hops/50`)).toBe('disk')
})

it.each([
  ['status/404', 'FAILED_PRECONDITION', 'answers 404 Not Found'],
  ['status/403', 'FAILED_PRECONDITION', 'answers 403 Forbidden'],
  ['status/429', 'UNAVAILABLE', 'answers 429 Too Many Requests'],
  ['status/503', 'UNAVAILABLE', 'answers 503 Service Unavailable'],
  ['hops/51', 'FAILED_PRECONDITION', 'redirects more than 50 times'],
  ['ftp', 'FAILED_PRECONDITION', 'redirects to an address that is not HTTP or HTTPS'],
])(
  "a download of %s fails with %s, and the error omits the URL's query string",
  async (path, code, problem) => {
    const url = `http://${address}/${path}`
    await expect(read(`${url}?signature=secret`)).rejects.toMatchObject({
      code,
      message: `${url} ${problem}`,
    })
  },
)

it('a download uses http_proxy unless no_proxy lists the server', async () => {
  await using proxy = createServer(({ url }, response) => response.end(`proxied ${url}`))
  const via = await listen(proxy)
  const env = Object.fromEntries([['http_proxy', `http://${via}`]])
  const url = `http://${address}/disk`
  expect(await read(url, env)).toBe(`proxied ${url}`)
  expect(await read(url, { ALL_PROXY: via })).toBe(`proxied ${url}`)
  expect(await read(url, { ...env, NO_PROXY: '127.0.0.1' })).toBe('disk')
})

it('a download treats an untrusted certificate as a permanent error', async () => {
  const parts = { clock: systemClock, rng: systemRng }
  const ca = await loadAuthority(await createAuthority({ name: 'test', ...parts }), parts)
  const names = { commonName: 'mirror', dnsNames: [], ipAddresses: ['127.0.0.1'] }
  const issued = await issueServerCertificate(ca, { ...names, validForMs: 3_600_000 })
  await using server = createTlsServer({ cert: issued.certificatePem, key: issued.privateKeyPem })
  await expect(read(`https://${await listen(server)}/disk`)).rejects.toMatchObject({
    code: 'FAILED_PRECONDITION',
    message: expect.stringContaining('certificate'),
  })
})

import { request as httpRequest } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { KeelsonError } from '@keelson/shared/errors'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { afterEach, describe, expect, it } from 'vitest'
import { type MetricsServer, serveMetrics } from './index.ts'

let server: MetricsServer | undefined
afterEach(() => server?.close())

async function start(listen: string, refused: unknown[] = []) {
  const parts = { clock: systemClock, rng: systemRng }
  const authority = await loadAuthority(await createAuthority({ ...parts, name: 'test' }), parts)
  const names = { commonName: 'coordinator', dnsNames: ['localhost'], ipAddresses: ['127.0.0.1'] }
  const pair = await issueServerCertificate(authority, { ...names, validForMs: 3_600_000 })
  server = await serveMetrics({
    listen,
    certificate: () => pair,
    authenticate(token) {
      if (token === 'limited') throw new KeelsonError('PERMISSION_DENIED', 'this tells of all')
      if (token !== 'good') throw new KeelsonError('UNAUTHENTICATED', 'the token is not known')
    },
    onRefused: ({ header }) => refused.push(header('authorization')),
    render: async () => 'up 1\n',
    onError: () => undefined,
  })

  const { port } = server
  return (path: string, token?: string) =>
    new Promise<string>((resolve, reject) => {
      const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
      const options = { host: '127.0.0.1', port, path, headers, agent: false }
      const isOpen = listen.startsWith('127.')
      const ask = isOpen ? httpRequest : httpsRequest
      ask({ ...options, ...(!isOpen && { ca: authority.certificatePem }) }, async (response) => {
        let text = ''
        for await (const piece of response) text += piece
        resolve(`${response.statusCode} ${text}`)
      })
        .on('error', reject)
        .end()
    })
}

describe('the metrics endpoint', () => {
  it('needs no token on the loopback address', async () => {
    const get = await start('127.0.0.1:0')
    expect(await get('/metrics')).toBe('200 up 1\n')
    expect(await get('/')).toBe('404 there is only /metrics\n')
  })

  it('requires a token and TLS on addresses other than loopback', async () => {
    const refused: unknown[] = []
    const get = await start('0.0.0.0:0', refused)
    expect(await get('/metrics')).toBe('401 the token is not known\n')
    expect(await get('/metrics', 'bad')).toBe('401 the token is not known\n')
    expect(await get('/metrics', 'limited')).toBe('403 this tells of all\n')
    expect(await get('/metrics', 'good')).toBe('200 up 1\n')
    expect(refused).toEqual([undefined, 'Bearer bad', 'Bearer limited'])
  })

  it('fails with an error that names the address if it cannot listen there', async () => {
    await start('127.0.0.1:0')
    const taken = `127.0.0.1:${server?.port}`
    const again = serveMetrics({ listen: taken } as Parameters<typeof serveMetrics>[0])
    await expect(again).rejects.toThrow(`metrics cannot be served on ${taken}`)
  })
})

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { KeelsonError } from '@keelson/shared/errors'
import { createCertificateSource, createServer } from '@keelson/shared/grpc'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { serveHealth } from '../api/health.ts'

const PROBE = fileURLToPath(new URL('./health-probe.ts', import.meta.url))

const probe = (port: number) =>
  new Promise<string>((resolve) => {
    const child = execFile(process.execPath, [PROBE, String(port)], (_, __, stderr) =>
      resolve(`${child.exitCode} ${stderr}`),
    )
  })

it('the health probe succeeds against a leader or a standby coordinator, and fails if no coordinator is running', async () => {
  const parts = { clock: systemClock, rng: systemRng }
  const authority = await loadAuthority(await createAuthority({ name: 'test', ...parts }), parts)
  const request = {
    commonName: 'coordinator',
    dnsNames: ['x'],
    ipAddresses: [],
    validForMs: 60_000,
  }

  const pair = await issueServerCertificate(authority, request)

  const refuse = () => {
    throw new KeelsonError('UNAUTHENTICATED', 'nobody is known')
  }

  const server = createServer({
    listen: '127.0.0.1:0',
    certificates: createCertificateSource(authority.certificatePem, pair),
    authenticator: { user: refuse, node: refuse },
    log: { error: () => undefined },
    rng: systemRng,
  })

  const health = serveHealth(server)
  const port = await server.listen()
  expect(await probe(port)).toBe('0 ')
  health.set(true)
  expect(await probe(port)).toBe('0 ')
  await server.close(0)
  expect(await probe(port)).toMatch(/^1 no answer: .*ECONNREFUSED/)
})

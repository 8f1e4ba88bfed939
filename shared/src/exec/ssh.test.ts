import { execFileSync } from 'node:child_process'
import { Readable } from 'node:stream'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type SshServer, startSshServer } from '../testing/index.ts'
import { connectSsh, type RemoteHost, type SshOptions } from './index.ts'

let server: SshServer
let host: RemoteHost
const options = (changes: Partial<SshOptions> = {}): SshOptions => ({
  identities: [{ path: server.keyFile, content: server.privateKey }],
  isTrusted: async ({ fingerprint }) => fingerprint === server.fingerprint,
  connectTimeoutMs: 30_000,
  signal: new AbortController().signal,
  ...changes,
})

beforeAll(async () => {
  server = await startSshServer()
  host = await connectSsh(server.address, options())
})
afterAll(async () => {
  host?.close()
  await server?.stop()
})

describe('scripts over ssh', () => {
  it('receive stdin and return stdout', async () => {
    expect(await host.run(`printf "it's %s" "$(cat)"`, { input: 'here' })).toBe("it's here")
    const chunks = Readable.from([Buffer.alloc(300_000, 'a'), Buffer.alloc(300_000, 'b')])
    expect(await host.run('wc -c', { input: chunks })).toBe('600000\n')
  })

  it('stream their output line by line until they are stopped', async () => {
    const stop = new AbortController()
    const lines: string[] = []

    const onLine = (line: string) => {
      lines.push(line)
      if (lines.length === 2) stop.abort(new Error('seen enough'))
    }

    const run = host.run('echo a; echo b; while sleep 0.2; do echo c; done', {
      onLine,
      signal: stop.signal,
    })

    await expect(run).rejects.toThrow('seen enough')
    expect(lines.slice(0, 2)).toEqual(['a', 'b'])
  })

  it('report the end of their stderr when they fail', async () => {
    await expect(host.run('echo no room >&2; exit 3')).rejects.toMatchObject({
      code: 'UNKNOWN',
      message: 'a remote command exited with 3',
      details: ['no room'],
    })
  })
})

describe('an SSH connection', () => {
  it("is refused if the server's host key is not the expected key", async () => {
    const isTrusted = async () => false
    await expect(connectSsh(server.address, options({ isTrusted }))).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      details: [`its fingerprint is ${server.fingerprint}`],
    })
  })

  it('fails if the server does not accept the client key', async () => {
    const foreign = execFileSync(
      'sh',
      ['-c', 'd=$(mktemp -d); ssh-keygen -q -t ed25519 -N "" -f $d/k; cat $d/k; rm -r $d'],
      { encoding: 'utf8' },
    )

    await expect(
      connectSsh(server.address, options({ identities: [{ path: 'foreign', content: foreign }] })),
    ).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  })

  it('reports that no server is listening', async () => {
    const address = { ...server.address, port: 1 }
    await expect(connectSsh(address, options())).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  })
})

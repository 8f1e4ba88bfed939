/** Test fixture: a local OpenSSH server on a free port. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { freePort } from '../testing/index.ts'
import type { SshAddress } from './ssh.ts'

/** A running server that lets one key in. */
export interface SshServer {
  readonly address: SshAddress
  /** Of the server's key, "SHA256:…". */
  readonly fingerprint: string
  /** The key that it lets in, as text and as file. */
  readonly privateKey: string
  readonly keyFile: string
  stop(): Promise<void>
}

/** Starts one. Needs root, and Debian's openssh-server. `settings` are lines of sshd_config. */
export async function startSshServer(...settings: readonly string[]): Promise<SshServer> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-sshd-'))
  const file = (name: string) => join(directory, name)
  for (const key of ['host', 'user'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file(key)])
  const port = await freePort()
  const config = [
    `Port ${port}`,
    'ListenAddress 127.0.0.1',
    `HostKey ${file('host')}`,
    'PidFile none',
    `AuthorizedKeysFile ${file('user.pub')}`,
    'StrictModes no',
    'UsePAM no',
    ...settings,
  ]
  writeFileSync(file('config'), `${config.join('\n')}\n`)
  mkdirSync('/run/sshd', { recursive: true })
  const server = spawn('/usr/sbin/sshd', ['-D', '-e', '-f', file('config')], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const words = createInterface({ input: server.stderr })
  await new Promise<void>((resolve, reject) => {
    words.on('line', (line) => line.startsWith('Server listening') && resolve())
    server.once('exit', (code) => reject(new Error(`sshd ended with ${code}`)))
    server.once('error', reject)
  })
  const shown = execFileSync('ssh-keygen', ['-lf', file('host.pub')], { encoding: 'utf8' })
  return {
    address: { user: userInfo().username, host: '127.0.0.1', port },
    fingerprint: shown.split(' ')[1] ?? '',
    privateKey: readFileSync(file('user'), 'utf8'),
    keyFile: file('user'),
    async stop() {
      const ended = once(server, 'exit')
      server.kill()
      await ended
      rmSync(directory, { recursive: true })
    },
  }
}

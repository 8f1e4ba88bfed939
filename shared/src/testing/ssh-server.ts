/** Test fixture: a local OpenSSH server on a free port. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { SshAddress } from '../exec/index.ts'
import { freePort } from './free-port.ts'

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
export function startSshServer(...settings: readonly string[]): Promise<SshServer> {
  return launch([], settings)
}

/**
 * Starts one with its own copy of /etc and an empty /run, in which the shell script `prepare` can
 * create accounts without changing this machine.
 */
export function startIsolatedSshServer(
  prepare: string,
  ...settings: readonly string[]
): Promise<SshServer> {
  const script = `PATH=$PATH:/usr/sbin
    # Copies of other tests' mounts would keep their loop devices busy.
    findmnt -rno SOURCE,TARGET | while read -r source target; do
      case $source:$target in /dev/loop*:/*/*) umount -l "$target" || true ;; esac
    done
    mount -t tmpfs -o mode=755 none /run
    mkdir /run/sshd
    cp -a /etc /run/etc
    mount --bind /run/etc /etc
    ${prepare}
    exec "$@"`

  return launch(['unshare', '--mount', 'sh', '-ec', script, 'sh'], settings)
}

async function launch(wrapper: readonly string[], settings: readonly string[]): Promise<SshServer> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-sshd-'))
  const file = (name: string) => join(directory, name)
  for (const key of ['host', 'user']) {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file(key)])
  }

  const port = await freePort()

  // From version 9.8 on, sshd blocks a client after a few failed logins.
  const noPenalties = 'PerSourcePenalties no'
  const { stderr } = spawnSync('/usr/sbin/sshd', ['-t', '-f', '/dev/null', '-o', noPenalties])
  const config = [
    stderr.includes('Bad configuration option') ? '' : noPenalties,
    `Port ${port}`,
    'ListenAddress 127.0.0.1',
    `HostKey ${file('host')}`,
    'PidFile none',
    `AuthorizedKeysFile ${file('user.pub')}`,
    'StrictModes no',
    ...settings,
  ]

  writeFileSync(file('config'), `${config.join('\n')}\n`)
  mkdirSync('/run/sshd', { recursive: true })

  // sshd reads the authorized key as the user who logs in.
  chmodSync(directory, 0o711)

  const [program = '', ...args] = [...wrapper, '/usr/sbin/sshd', '-D', '-e', '-f', file('config')]
  const server = spawn(program, args, {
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

/** A Redfish BMC on loopback: OpenStack's sushy-emulator with fake systems, TLS and a password. */
import { execFileSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { type Program, start, until } from '../programs/index.ts'

const VERSION = '2.2.0'
const VENV = join(homedir(), `.cache/keelson/sushy-tools-${VERSION}`)
const EMULATOR = join(VENV, 'bin/sushy-emulator')
const BCRYPT =
  'import bcrypt, sys; print(bcrypt.hashpw(sys.stdin.buffer.read(), bcrypt.gensalt(4)).decode())'

/** Of the account "fencer". */
export const REDFISH_PASSWORD = '"s3cret" = #1 '

/** A running BMC. Its systems start powered on, and take up to 11 s to switch. */
export interface Sushy extends AsyncDisposable {
  readonly caFile: string
  readonly program: Program
  address(uuid: string): string
}

/** Installs sushy-tools from PyPI on first use. */
export async function startSushy(directory: string, uuids: readonly string[]): Promise<Sushy> {
  if (!existsSync(EMULATOR)) {
    execFileSync('/usr/bin/python3', ['-m', 'venv', VENV])
    execFileSync(join(VENV, 'bin/pip'), ['install', '--quiet', `sushy-tools==${VERSION}`])
  }

  const port = await freePort()
  const file = (name: string): string => join(directory, name)
  const certificate =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bmc ' +
    '-addext subjectAltName=IP:127.0.0.1 -keyout bmc.key -out bmc.pem'

  execFileSync('openssl', certificate.split(' '), { cwd: directory, stdio: 'pipe' })

  const hash = execFileSync(join(VENV, 'bin/python'), ['-c', BCRYPT], { input: REDFISH_PASSWORD })
  writeFileSync(file('htpasswd'), `fencer:${hash}`)

  const settings = {
    LISTEN_IP: '127.0.0.1',
    LISTEN_PORT: port,
    SSL_CERT: file('bmc.pem'),
    SSL_KEY: file('bmc.key'),
    AUTH_FILE: file('htpasswd'),
    STATE_DIR: file('state'),
    FAKE_SYSTEMS: uuids.map((uuid) => ({ uuid, name: uuid, power_state: 'On', nics: [] })),
  }

  const lines = Object.entries(settings).map(
    ([key, value]) => `SUSHY_EMULATOR_${key} = ${JSON.stringify(value)}\n`,
  )

  writeFileSync(file('sushy.conf'), lines.join(''))

  const program = start(EMULATOR, ['--fake', '--config', file('sushy.conf')], { TMPDIR: directory })
  const listener = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')} 00000000:0000 0A`
  await until('sushy-emulator to listen', async () =>
    (await readFile('/proc/net/tcp', 'utf8')).includes(listener) ? true : undefined,
  )

  return {
    caFile: file('bmc.pem'),
    program,
    address: (uuid) => `redfish://127.0.0.1:${port}/redfish/v1/Systems/${uuid}`,
    [Symbol.asyncDispose]: () => program.stop('SIGKILL'),
  }
}

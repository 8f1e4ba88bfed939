/** Logs in to a real sshd and sudo, with the configurations that people use. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import {
  freePort,
  type SshServer,
  startIsolatedSshServer,
  startSshServer,
} from '@keelson/shared/testing'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest'
import { createProgress, noPaint } from '../../output/index.ts'
import { createTestTerminal } from '../../testing/index.ts'
import { parseSshAddress } from './address.ts'
import { usersToTry } from './config.ts'
import { connectHost, type Login, probeSsh, type SshLoginValues } from './connect.ts'

const PASSWORD = 'pass "wörd" $1'
const ACCOUNTS = `
  for user in ops careful guest noisy twice; do
    useradd --no-log-init -m -d /run/$user -s /bin/bash test-$user
    echo test-$user:'${PASSWORD}'
  done >/run/passwords
  chpasswd -c SHA256 </run/passwords
  echo 'echo Welcome; printf "no newline"; echo warning >&2' >/run/noisy/.bashrc
  printf '%s\\n' 'Defaults !fqdn' 'test-ops,test-noisy,test-twice ALL=NOPASSWD: ALL' 'test-careful ALL=ALL' >/etc/sudoers
  ssh-keygen -q -t ecdsa -N '' -f /run/ecdsa`

const NO_FLAGS: SshLoginValues = { identityFile: undefined, hostKey: undefined }
const WHO = 'printf %s "$SUDO_USER>$(id -un)"'

let server: SshServer
let jump: SshServer
let knownHosts: string
let home: string
let questions: string[]

function shell(script: string): string {
  return execFileSync('sh', ['-ec', script], {
    cwd: join(home, '.ssh'),
    encoding: 'utf8',
    stdio: 'pipe',
  })
}

/** `lines` override the settings of the alias n1. */
function configure(...lines: string[]): void {
  const text = `Host n1
    ${lines.join('\n')}
    HostName 127.0.0.1
    Port ${server.address.port}
  Host jump
    HostName 127.0.0.1
    Port ${jump.address.port}
    IdentityFile ${jump.keyFile}
  Host *
    UserKnownHostsFile "${home}/.ssh/known_hosts"`

  writeFileSync(join(home, '.ssh/config'), text, { mode: 0o600 })
}

/** With `secrets` it is a terminal, whose user answers yes to every other question. */
function createSession(secrets?: string[], env: Record<string, string> = {}) {
  const terminal = {
    ...createTestTerminal({
      homeDirectory: home,
      env: { PATH: process.env.PATH!, KEELSON_CONFIG: join(home, 'config.yaml'), ...env },
      ...(secrets && { answer: 'y' }),
    }),
    ...(secrets && {
      async askSecret(question: string) {
        questions.push(question)
        return secrets.shift() ?? ''
      },
    }),
  }

  return { terminal, progress: createProgress(terminal.stderr, noPaint, false) }
}

async function open(
  session = createSession(),
  flags: Partial<SshLoginValues> = {},
  url = 'ssh://n1',
): Promise<Login> {
  const host = await connectHost(session, parseSshAddress(url), { ...NO_FLAGS, ...flags })
  onTestFinished(() => host.close())
  return host
}

/** "SUDO-USER>USER" of a script, or the whole error. */
async function logIn(...args: Parameters<typeof open>): Promise<string> {
  try {
    return await (await open(...args)).run(WHO)
  } catch (error) {
    return [errorChain(error), ...KeelsonError.from(error).details].join('; ')
  }
}

beforeAll(async () => {
  server = await startIsolatedSshServer(
    ACCOUNTS,
    'HostKey /run/ecdsa',
    'UsePAM yes',
    'Match User test-twice',
    'AuthenticationMethods publickey,keyboard-interactive',
    'Match User root',
    'SetEnv HOME=/run',
  )
  jump = await startSshServer()
  knownHosts = [server, jump]
    .map(({ address }) =>
      execFileSync(
        'ssh-keyscan',
        ['-T', '60', '-t', 'ed25519,ecdsa', '-p', `${address.port}`, address.host],
        { stdio: 'pipe' },
      ),
    )
    .join('')
})
afterAll(() => Promise.all([server?.stop(), jump?.stop()]))

beforeEach(() => {
  questions = []
  home = mkdtempSync(join(tmpdir(), 'keelson home-'))
  execFileSync('install', ['-D', '-m', '600', server.keyFile, join(home, '.ssh/id_ed25519')])
  writeFileSync(join(home, '.ssh/known_hosts'), knownHosts)
  configure()
})
afterEach(() => rmSync(home, { recursive: true }))

describe('the SSH configuration', () => {
  it('supplies the address, port, user and key of an alias', async () => {
    shell('mv id_ed25519 test-ops.key')
    configure('User test-ops', 'IdentityFile ~/.ssh/%r.key')
    expect(await logIn()).toBe('test-ops>root')
    expect(await (await open()).addresses()).toContain('127.0.0.1')
  })

  it('is overridden by a user and port in the server address', async () => {
    configure('User test-ops', `Port ${await freePort()}`)
    expect(await logIn(undefined, {}, `ssh://root@n1:${server.address.port}`)).toBe('>root')
  })

  it('falls back to root if the configured user cannot log in and the address names no user', async () => {
    configure('User test-missing')
    expect(await logIn()).toBe('>root')
    expect(usersToTry('ada', 'ada')).toEqual(['root', 'ada'])
  })

  it('is refused if it is invalid, and the error names the faulty line', async () => {
    configure('Usr admin')
    expect(await logIn()).toMatch(/ssh rejects its configuration.*line 2.*usr/s)
  })

  it.each([
    'ProxyJump jump',
    'ProxyJump jump,root@127.0.0.1:PORT',
    'ProxyCommand ssh -F "HOME/.ssh/config" -W %h:%p jump',
  ])('routes the connection through a jump host if it contains "%s"', async (line) => {
    // ssh does not quote the path of its configuration for further hops.
    const link = `${home.replace(' ', '-')}-link`
    execFileSync('ln', ['-s', home, link])
    onTestFinished(() => rmSync(link))
    configure(line.replace('PORT', `${jump.address.port}`).replace('HOME', home))
    shell(`printf '\\nHost 127.0.0.1\\nIdentityFile ${jump.keyFile}' >>config`)

    const session = createSession()
    const host = await open({ ...session, terminal: { ...session.terminal, homeDirectory: link } })
    expect(await host.run('wc -c', { input: 'x'.repeat(5_000_000) })).toBe('5000000\n')
    expect(await host.run('set -- $SSH_CONNECTION; ss -Htp sport $2')).toContain('"sshd')
  })

  it('with an unreachable jump host causes an error that names the jump host', async () => {
    configure(`ProxyJump 127.0.0.1:${await freePort()}`)
    expect(await logIn()).toMatch(/through the jump host .*Connection refused/)
    await expect(probeSsh(createSession(), 'n1')).rejects.toMatchObject({ code: 'UNAVAILABLE' })

    configure('ProxyJump jump')
    await probeSsh(createSession(), 'n1')
  })
})

describe('SSH authentication', () => {
  const ENCRYPT = 'ssh-keygen -q -p -a 1 -N sesame -f id_ed25519'

  it('asks for a passphrase until it is right, and only for a key that the server accepts', async () => {
    shell(`${ENCRYPT}; ssh-keygen -q -t ecdsa -a 1 -N other -f id_ecdsa`)
    const session = createSession(['wrong', 'sesame'])
    expect([await logIn(session), await logIn(session)]).toEqual(['>root', '>root'])
    expect(questions).toEqual(Array(2).fill(`Passphrase for ${home}/.ssh/id_ed25519: `))
  })

  it('reports a missing or wrong passphrase for the --identity-file key as the cause of a failed login', async () => {
    shell(`${ENCRYPT}; sed 's/$/\\r/' id_ed25519 >rack; rm id_ed25519`)
    const flags = { identityFile: join(home, '.ssh/rack') }
    expect(await logIn(undefined, flags)).toMatch(/rack needs its passphrase.*ssh-add/)
    expect(await logIn(createSession(['a', 'b', 'c']), flags)).toContain('rack was wrong')
    expect(await logIn(createSession(['sesame']), flags)).toBe('>root')
  })

  it.each(['rsa -b 2048', 'rsa -b 2048 -m PEM', 'ecdsa'])(
    'logs in with a passphrase-protected key of type %s',
    async (type) => {
      shell(
        `rm id_ed25519; ssh-keygen -q -t ${type} -a 1 -N sesame -f id_rsa; cat id_rsa.pub >>${server.keyFile}.pub`,
      )
      expect(await logIn(createSession(['sesame']))).toBe('>root')
    },
  )

  it('prompts for a password if the server requires a second factor after the key', async () => {
    expect(await logIn(createSession([PASSWORD]), {}, 'test-twice@n1')).toBe('test-twice>root')
  })

  it('falls back to the key files if the ssh-agent does not answer', async () => {
    const session = createSession(undefined, { SSH_AUTH_SOCK: join(home, 'gone') })
    expect(await logIn(session)).toBe('>root')

    shell('echo damaged >id_ed25519')
    expect(await logIn(session)).toMatch(/ssh-agent at .* does not answer.*id_ed25519 is not an/)
  })

  it('picks the configured key from an ssh-agent that holds more keys than the server allows attempts', async () => {
    const socket = join(home, 'agent')
    const agent = spawn('ssh-agent', ['-D', '-a', socket])
    onTestFinished(() => void agent.kill())
    await once(agent.stdout, 'data')
    shell(`for n in 1 2 3 4 5 6 7; do ssh-keygen -q -t ed25519 -N '' -f key$n; done
      SSH_AUTH_SOCK='${socket}' ssh-add key? id_ed25519
      ssh-keygen -y -f id_ed25519 >rack.pub; rm id_ed25519`)

    expect(await logIn(createSession(undefined, { SSH_AUTH_SOCK: socket }))).toContain(
      'no further attempts',
    )
    configure(`IdentityAgent "${socket}"`, 'IdentityFile ~/.ssh/rack.pub')
    expect(await logIn()).toBe('>root')
  })

  it.each(['yes', 'no'])(
    'asks for a login password with PasswordAuthentication %s',
    async (value) => {
      shell('rm id_ed25519')
      configure('User test-ops', `PasswordAuthentication ${value}`)
      expect(await logIn(createSession([PASSWORD]))).toBe('test-ops>root')
    },
  )
})

describe('running a script over SSH', () => {
  it("returns the script's output without the text that .bashrc prints", async () => {
    configure('User test-noisy')
    expect(shell('ssh -F config -i id_ed25519 n1 true')).toContain('Welcome')

    const host = await open()

    const lines: string[] = []
    await host.run('echo listening', { onLine: (line) => lines.push(line) })

    const chunks: Buffer[] = []
    await host.run("printf '\\377\\0'", { onData: (chunk) => chunks.push(chunk) })

    expect([await host.run('true'), lines, Buffer.concat(chunks).toString('hex')]).toEqual([
      '',
      ['listening'],
      'ff00',
    ])
    await expect(host.run('echo full >&2; false')).rejects.toMatchObject({ details: ['full'] })
  })

  it.each(['none', 'jump'])(
    'fails with UNAVAILABLE if the connection closes during the script (ProxyJump %s)',
    async (proxy) => {
      configure(`ProxyJump ${proxy}`)
      const host = await open()
      const run = host.run('echo started; cat', { input: new PassThrough(), onLine: host.close })
      await expect(run).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    },
  )

  it("keeps the sudo password out of the script's input, command line and environment, and out of hosts.yaml", async () => {
    configure('User test-careful')
    const session = createSession(['wrong', PASSWORD])
    const host = await open(session)

    expect(await host.run('echo "[keelson-sudo-prompt]" >&2; cat', { input: 'a\nb' })).toBe('a\nb')
    expect(await logIn(session)).toBe('test-careful>root')
    expect(questions).toHaveLength(2)

    const traces = [
      await host.run('cat /proc/$PPID/cmdline; env'),
      shell('cat ../hosts.yaml'),
      session.terminal.output.stderr,
    ]

    expect(traces.join()).not.toContain('wörd')
  })

  it.each([
    ['careful', undefined, /cannot become root.*needs a password.*NOPASSWD/],
    ['guest', [PASSWORD], /cannot become root.*not in the sudoers.*log in as root/],
  ])(
    'fails and suggests a fix if the user "%s" cannot become root',
    async (user, secrets, message) => {
      expect(await logIn(createSession(secrets), {}, `test-${user}@n1`)).toMatch(message)
    },
  )
})

describe('a host key', () => {
  const LIST_OTHER = 'echo "* $(ssh-keygen -y -f id_ed25519)" >known_hosts'

  it.each([
    ['hashed', 'ssh-keygen -H -f known_hosts'],
    ['only as ECDSA', 'sed -i /ed25519/d known_hosts'],
  ])('is trusted if it is listed in known_hosts (%s)', async (_, script) => {
    shell(script)
    expect([await logIn(), await logIn()]).toEqual(['>root', '>root'])
  })

  it('is looked up by HostKeyAlias', async () => {
    shell("sed -i 's/^[^ ]*/rack/' known_hosts")
    expect(await logIn()).toContain('is not known yet')
    configure('HostKeyAlias rack')
    expect(await logIn()).toBe('>root')
  })

  it.each(['a prompt', 'accept-new'])(
    'of an unknown server is saved once it is accepted through %s',
    async (how) => {
      shell('rm known_hosts')
      if (how === 'accept-new') configure('StrictHostKeyChecking accept-new')

      const session = createSession(how === 'a prompt' ? [] : undefined)
      expect(await logIn(session)).toBe('>root')
      expect(session.terminal.output.stderr).toContain(server.fingerprint)

      configure()
      expect(await logIn()).toBe('>root')
    },
  )

  it.each([
    ['known_hosts', LIST_OTHER],
    [
      'hosts.yaml',
      `echo 'hosts: [{ ssh: "ssh://root@n1", key: "SHA256:old", node: n1 }]' >../hosts.yaml`,
    ],
  ])(
    'that differs from the key recorded in %s is accepted only with --host-key',
    async (file, script) => {
      shell(script)
      configure('StrictHostKeyChecking no', 'User test-ops')
      expect(await logIn(createSession([]))).toMatch(new RegExp(`does not match.*${file}`))

      expect(await logIn(undefined, { trustedKeys: [server.fingerprint] })).toBe('test-ops>root')
      expect(await logIn(undefined, {}, 'root@n1')).toBe('>root')
    },
  )

  it('is never accepted once it is revoked', async () => {
    shell("sed -i 's/^/@revoked /' known_hosts")
    expect(await logIn(undefined, { hostKey: server.fingerprint })).toContain('is revoked')
  })
})

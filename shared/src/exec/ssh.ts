/** Logs in to remote hosts over SSH. Only the CLI does so, so ssh2 is loaded on first use. */
import { createHash } from 'node:crypto'
import type { AnyAuthMethod, Client, ServerHostKeyAlgorithm } from 'ssh2'
import { isCode, KeelsonError } from '../errors/index.ts'
import { authMethods, type SshCredentials } from './ssh-auth.ts'
import { type SshProxy, startProxy } from './ssh-proxy.ts'
import { type RemoteHost, runScript, type SudoPassword } from './ssh-script.ts'

/** A remote host's address and login user. */
export interface SshAddress {
  readonly user: string
  /** Name or IP address, an IPv6 one without brackets. */
  readonly host: string
  readonly port: number
}

/** A server's public key. */
export interface SshHostKey {
  /** Such as "ssh-ed25519". */
  readonly type: string
  /** "SHA256:…". */
  readonly fingerprint: string
}

/** How to connect. */
export interface SshOptions extends SshCredentials {
  readonly proxy?: SshProxy | undefined
  /** The key types to ask for first. */
  readonly hostKeyTypes?: readonly string[]
  /** No credential is used before this has returned true. */
  isTrusted(key: SshHostKey): Promise<boolean>
  readonly connectTimeoutMs: number
  readonly signal: AbortSignal
}

export interface SshConnection extends RemoteHost {
  /** The server's own end of the connection, which differs from the dialed one behind NAT. */
  readonly serverAddress: string
}

/** A connection that is silent for three of these is dead. */
const KEEPALIVE_MS = 10_000

const HOST_KEY_ALGORITHMS: readonly ServerHostKeyAlgorithm[] = [
  'ssh-ed25519',
  'ecdsa-sha2-nistp256',
  'ecdsa-sha2-nistp384',
  'ecdsa-sha2-nistp521',
  'rsa-sha2-512',
  'rsa-sha2-256',
  'ssh-rsa',
]

/**
 * Logs in and becomes root. Raises UNAVAILABLE if the host is unreachable, FAILED_PRECONDITION if
 * it is not trusted, and PERMISSION_DENIED if the login or sudo is refused.
 */
export async function connectSsh(address: SshAddress, options: SshOptions): Promise<SshConnection> {
  const { signal } = options
  const { default: ssh2 } = await import('ssh2')
  signal.throwIfAborted()

  const client = new ssh2.Client()
  const onAbort = () => client.destroy()
  signal.addEventListener('abort', onAbort, { once: true })
  client.once('close', () => signal.removeEventListener('abort', onAbort))

  try {
    await logIn(client, address, options)
    const [, , serverAddress = ''] = (await runScript(client, 'echo $SSH_CONNECTION', {})).split(
      ' ',
    )

    const sudoPassword =
      address.user === 'root' ? undefined : await testSudo(client, address, options)

    return {
      serverAddress,
      run: (script, run = {}) => runScript(client, script, run, sudoPassword),
      close: () => void client.end(),
    }
  } catch (error) {
    client.destroy()
    signal.throwIfAborted()
    throw error
  }
}

/** Describes a public key in the wire format. */
export function parseHostKey(key: Buffer): SshHostKey {
  const digest = createHash('sha256').update(key).digest('base64').replace(/=+$/, '')
  const type = key.length < 4 ? '' : key.toString('latin1', 4, 4 + key.readUInt32BE(0))
  return { type, fingerprint: `SHA256:${digest}` }
}

async function logIn(client: Client, address: SshAddress, options: SshOptions): Promise<void> {
  const { host, port, user: username } = address
  const { connectTimeoutMs, hostKeyTypes = [] } = options
  const { default: ssh2 } = await import('ssh2')
  const { promise, reject, resolve } = Promise.withResolvers<void>()
  const where = `${host} port ${port}${options.proxy ? ` through ${options.proxy.name}` : ''}`
  const proxy = options.proxy && startProxy(options.proxy)

  const notes: string[] = []
  let accepted: readonly string[] | null = null
  const methods = authMethods({
    ...options,
    ssh2,
    username,
    account: accountOf(address),
    isAccepted: (method) => accepted?.includes(method) ?? true,
    note: (text) => notes.push(text),
  })

  // From the host key on, the user may have to answer questions. A proxy can ask its own before.
  const timer = setTimeout(
    () => reject(new Error('it does not answer')),
    proxy && options.askSecret ? 10 * connectTimeoutMs : connectTimeoutMs,
  )

  async function verifyHost(key: SshHostKey): Promise<void> {
    clearTimeout(timer)
    if (await options.isTrusted(key)) return
    throw new KeelsonError('FAILED_PRECONDITION', `the SSH host key of ${where} is not trusted`, {
      details: [`its fingerprint is ${key.fingerprint}`],
    })
  }

  client.once('ready', resolve)
  client.once('close', () => reject(new Error('the connection was closed')))

  // After a key has failed to sign, ssh2 continues with the next one.
  client.on('error', (error) => error.level === 'agent' || reject(error))

  client.connect({
    host,
    port,
    username,
    ...(proxy && { sock: proxy.stream }),
    keepaliveInterval: KEEPALIVE_MS,
    readyTimeout: 10 * connectTimeoutMs,
    algorithms: { serverHostKey: hostKeyAlgorithms(hostKeyTypes) },
    hostVerifier(key: Buffer, verify: (isTrusted: boolean) => void) {
      verifyHost(parseHostKey(key)).then(() => verify(true), reject)
    },
    authHandler(methodsLeft, _isPartial, next: (method: AnyAuthMethod) => void) {
      accepted = methodsLeft
      methods
        .next()
        .then(({ done, value }) => (done ? reject(rejection(where, username, notes)) : next(value)))
        .catch(reject)
    },
  })
  client.setNoDelay(true)

  try {
    await promise
  } catch (cause) {
    if (cause instanceof KeelsonError) throw cause

    if (String(cause).includes('Too many authentication failures')) {
      throw rejection(where, username, [
        ...notes,
        'it allows no further attempts; set IdentityFile and IdentitiesOnly in ~/.ssh/config',
      ])
    }

    throw new KeelsonError('UNAVAILABLE', `no ssh connection to ${where}`, {
      cause,
      details: proxy?.errors() ?? [],
    })
  } finally {
    clearTimeout(timer)
  }
}

function accountOf({ host, port, user }: SshAddress): string {
  return port === 22 ? `${user}@${host}` : `${user}@${host} port ${port}`
}

function hostKeyAlgorithms(preferredTypes: readonly string[]): ServerHostKeyAlgorithm[] {
  const preferred = HOST_KEY_ALGORITHMS.filter((name) =>
    preferredTypes.includes(name.replace(/^rsa-.*/, 'ssh-rsa')),
  )

  return [...new Set([...preferred, ...HOST_KEY_ALGORITHMS])]
}

function rejection(where: string, user: string, notes: readonly string[]): KeelsonError {
  return new KeelsonError('PERMISSION_DENIED', `cannot log in to ${where} as ${user}`, {
    details: [
      ...notes,
      'no usable key was accepted; check the user, or pass --identity-file (SSH certificates and FIDO keys are not supported)',
    ],
  })
}

/** Settles the password now, so that no later step has to ask. */
async function testSudo(
  client: Client,
  address: SshAddress,
  { askSecret }: SshOptions,
): Promise<SudoPassword> {
  const account = accountOf(address)
  let password: string | undefined
  let wasPrompted = false

  try {
    await runScript(client, 'true', {}, async (attempt) => {
      wasPrompted = true
      const request = {
        question: `sudo password for ${account}: `,
        id: `sudo ${address.user}`,
        isRetry: attempt > 0,
      }

      password = (await askSecret?.(request)) || undefined
      return password
    })
  } catch (error) {
    if (!isCode(error, 'PERMISSION_DENIED')) throw error

    const details =
      wasPrompted && !askSecret
        ? ['sudo needs a password; use a terminal, set NOPASSWD in sudoers, or log in as root']
        : [
            ...KeelsonError.from(error).details,
            'the user needs sudo for all commands; or log in as root',
          ]

    throw new KeelsonError('PERMISSION_DENIED', `${account} cannot become root`, { details })
  }

  // Repeating a password that has stopped working could lock the account.
  return async (attempt) => (attempt === 0 ? password : undefined)
}

/**
 * Runs scripts on remote hosts over SSH. Only the CLI does so, so the SSH library is confined to
 * this file and loaded on first use.
 */
import { createHash } from 'node:crypto'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import type { AnyAuthMethod, Client, ClientChannel } from 'ssh2'
import { KeelsonError } from '../errors/index.ts'

/** A remote host's address and login user. */
export interface SshAddress {
  readonly user: string
  /** Name or IP address, an IPv6 one without brackets. */
  readonly host: string
  readonly port: number
}

/** How to connect. */
export interface SshOptions {
  /** Texts of private keys without a passphrase, tried in this order after those of the agent. */
  readonly privateKeys: readonly string[]
  /** Socket of the user's ssh-agent. */
  readonly agentSocket?: string | undefined
  /** Whether to trust the host, given its key's fingerprint "SHA256:…". */
  isTrusted(fingerprint: string): Promise<boolean>
  readonly connectTimeoutMs: number
  readonly signal: AbortSignal
}

/** One run of a script. */
export interface RemoteRun {
  /** What the script reads: the only way for a secret. */
  readonly input?: string | Readable
  /** Gets each line of stdout when it comes, instead of all of it at the end. */
  readonly onLine?: (line: string) => void
  /** The same for binary output. */
  readonly onData?: (data: Buffer) => void
  /** Ends the run; it then rejects with the signal's reason. */
  readonly signal?: AbortSignal
}

/** A remote host that runs scripts as root. */
export interface RemoteHost {
  /**
   * Runs a POSIX shell script and resolves to its stdout. Every user on the host can read the
   * script. Raises UNKNOWN with the end of its stderr if it fails, UNAVAILABLE if the connection
   * ends.
   */
  run(script: string, run?: RemoteRun): Promise<string>
  close(): void
}

/** Connections that say nothing for three of these are dead. */
const KEEPALIVE_MS = 10_000

/**
 * Connects. Raises UNAVAILABLE if the host is unreachable, PERMISSION_DENIED if no key is accepted,
 * FAILED_PRECONDITION if the host is not trusted.
 */
export async function connectSsh(address: SshAddress, options: SshOptions): Promise<RemoteHost> {
  const { user: username, host, port } = address
  const { agentSocket, connectTimeoutMs, privateKeys, signal } = options
  const { default: ssh2 } = await import('ssh2')
  const client = new ssh2.Client()
  let distrusted: string | undefined
  const methods: AnyAuthMethod[] = [
    ...(agentSocket ? [{ type: 'agent' as const, username, agent: agentSocket }] : []),
    ...privateKeys.map((key) => ({ type: 'publickey' as const, username, key })),
  ]
  const onAbort = () => client.destroy()
  signal.addEventListener('abort', onAbort, { once: true })
  const ended = new Promise<void>((resolve) => client.once('close', () => resolve()))
  try {
    await new Promise<void>((resolve, reject) => {
      client.once('ready', resolve).on('error', reject)
      client.once('close', () => reject(new Error('the connection was closed')))
      client.connect({
        host,
        port,
        username,
        keepaliveInterval: KEEPALIVE_MS,
        // A person may be asked about the key meanwhile; the socket has its own, shorter limit.
        readyTimeout: 10 * connectTimeoutMs,
        timeout: connectTimeoutMs,
        authHandler: methods,
        hostVerifier(key: Buffer, verify: (isRight: boolean) => void) {
          const fingerprint = `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`
          options.isTrusted(fingerprint).then(
            (isTrusted) => {
              if (!isTrusted) distrusted = fingerprint
              verify(isTrusted)
            },
            (error) => {
              reject(error)
              verify(false)
            },
          )
        },
      })
    })
  } catch (error) {
    client.destroy()
    signal.removeEventListener('abort', onAbort)
    signal.throwIfAborted()
    throw failure(address, error, distrusted)
  }
  void ended.then(() => signal.removeEventListener('abort', onAbort))
  const root = username === 'root' ? 'sh -c' : 'sudo -n sh -c'
  return {
    run: (script, run = {}) => runScript(client, `${root} ${quoteShellWord(script)}`, run),
    close: () => void client.end(),
  }
}

async function runScript(client: Client, command: string, run: RemoteRun): Promise<string> {
  const { input = '', onData, onLine, signal } = run
  signal?.throwIfAborted()
  let given: number | undefined
  const channel = await new Promise<ClientChannel>((resolve, reject) =>
    client.exec(command, (error, opened) => {
      if (error) return reject(error)
      // A quick script's exit code can arrive in the same packet, before the promise continues.
      opened.on('exit', (exitCode: number | null) => {
        given = exitCode ?? 128
      })
      resolve(opened)
    }),
  ).catch((error) => Promise.reject(unavailable('the connection ended', error)))
  let [output, errors] = ['', '']
  channel.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-2_000)
  })
  if (onData) channel.on('data', onData)
  else if (onLine) createInterface({ input: channel.setEncoding('utf8') }).on('line', onLine)
  else
    channel.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
  const source = typeof input === 'string' ? Readable.from([Buffer.from(input)]) : input
  source.pipe(channel)
  const code = await new Promise<number | undefined>((resolve, reject) => {
    // A script that ended early does not read the rest; its exit code tells why.
    channel.on('error', () => undefined).on('close', () => resolve(given))
    source.on('error', reject)
    signal?.addEventListener('abort', () => {
      // What the script runs ends with its next output.
      channel.close()
      reject(signal.reason)
    })
  }).finally(() => source.destroy())
  if (code === 0) return output
  const details = errors.split('\n').filter((line) => line.trim() !== '')
  if (code === undefined) throw unavailable('the connection ended while a script ran')
  throw new KeelsonError('UNKNOWN', `a remote command exited with ${code}`, { details })
}

function failure(address: SshAddress, error: unknown, distrusted?: string): KeelsonError {
  if (error instanceof KeelsonError) return error
  const { user, host, port } = address
  const where = `${host} port ${port}`
  if (distrusted)
    return new KeelsonError('FAILED_PRECONDITION', `the SSH host key of ${where} is not trusted`, {
      details: [`its fingerprint is ${distrusted}`],
    })
  if ((error as { level?: string }).level === 'client-authentication')
    return new KeelsonError(
      'PERMISSION_DENIED',
      `${where} rejected all SSH keys for user ${user}`,
      {
        details: ['give one with --identity-file, or load it into ssh-agent'],
      },
    )
  return unavailable(`no ssh connection to ${where}`, error)
}

function unavailable(message: string, cause?: unknown): KeelsonError {
  return new KeelsonError('UNAVAILABLE', message, { cause })
}

/** A text as one word of the shell. */
export function quoteShellWord(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}

/** Runs scripts as root on an SSH connection, through sudo if necessary. */
import { createInterface } from 'node:readline'
import { Readable, Transform } from 'node:stream'
import type { Client, ClientChannel } from 'ssh2'
import { KeelsonError } from '../errors/index.ts'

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

/** Answers sudo's prompt; `attempt` counts from 0. Undefined gives up. */
export type SudoPassword = (attempt: number) => Promise<string | undefined>

/** Whatever precedes this line comes from the login shell's startup files or from sudo. */
const START = 'keelson-script-started'
const SUDO_PROMPT = '[keelson-sudo-prompt]'
const STDERR_CHARACTERS = 2_000

/**
 * Implements `RemoteHost.run`, with sudo if `sudoPassword` is given. Raises PERMISSION_DENIED if
 * the script is never started.
 */
export async function runScript(
  client: Client,
  script: string,
  run: RemoteRun,
  sudoPassword?: SudoPassword,
): Promise<string> {
  const { input = '', onData, onLine, signal } = run
  signal?.throwIfAborted()

  const shell = `sh -c ${quoteShellWord(`echo ${START}; echo ${START} >&2\n${script}`)}`
  const { channel, exited } = await exec(
    client,
    sudoPassword ? `sudo -S -p '${SUDO_PROMPT}' ${shell}` : shell,
  )

  // The input waits for the script, or sudo would read it as a password.
  const source = typeof input === 'string' ? Readable.from([Buffer.from(input)]) : input
  const { skipped, stdout } = skipPreamble(channel, () => source.pipe(channel))

  let output = ''
  if (onData) {
    stdout.on('data', onData)
  } else if (onLine) {
    createInterface({ input: stdout }).on('line', onLine)
  } else {
    stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
  }

  const errors = readErrors(channel, sudoPassword)
  const code = await new Promise<number | undefined>((resolve, reject) => {
    stdout.on('end', () => exited.then(resolve))
    source.on('error', reject)
    signal?.addEventListener('abort', () => {
      // The remote processes end with their next output.
      channel.close()
      reject(signal.reason)
    })
  }).finally(() => source.destroy())

  if (code === undefined) {
    throw new KeelsonError('UNAVAILABLE', 'the connection ended while a script ran')
  }

  // A forced command can exit with 0 although the script never ran.
  const preamble = skipped()
  if (preamble !== undefined) {
    const message = sudoPassword
      ? 'sudo does not run commands'
      : 'the account does not run commands'

    throw new KeelsonError('PERMISSION_DENIED', message, { details: linesOf(errors() || preamble) })
  }

  if (code === 0) return output
  throw new KeelsonError('UNKNOWN', `a remote command exited with ${code}`, {
    details: linesOf(errors()),
  })
}

/** `exited` resolves when the channel closes; to undefined if the connection was lost. */
function exec(
  client: Client,
  command: string,
): Promise<{ channel: ClientChannel; exited: Promise<number | undefined> }> {
  const exit = Promise.withResolvers<number | undefined>()

  return new Promise<ClientChannel>((resolve, reject) =>
    client.exec(command, (error, channel) => {
      if (error) return reject(error)

      // A quick script's exit code can arrive in the same packet, before the promise continues.
      let code: number | undefined
      channel.on('exit', (exitCode: number | null) => {
        code = exitCode ?? 128
      })

      // A script that ends early does not read its remaining input; its exit code says why.
      channel.on('error', () => undefined).on('close', () => exit.resolve(code))
      resolve(channel)
    }),
  ).then(
    (channel) => ({ channel, exited: exit.promise }),
    (cause) => Promise.reject(new KeelsonError('UNAVAILABLE', 'the connection ended', { cause })),
  )
}

/** `stdout` is the script's own output. `skipped` returns undefined once the script has started. */
function skipPreamble(
  channel: ClientChannel,
  onStart: () => void,
): { stdout: Readable; skipped(): string | undefined } {
  let preamble: Buffer | undefined = Buffer.alloc(0)

  const stdout = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      if (!preamble) return done(null, chunk)

      preamble = Buffer.concat([preamble.subarray(-STDERR_CHARACTERS), chunk])

      const at = preamble.indexOf(`${START}\n`)
      if (at < 0) return done()

      const rest = preamble.subarray(at + START.length + 1)
      preamble = undefined
      onStart()
      done(null, rest)
    },
  })

  return { stdout: channel.pipe(stdout), skipped: () => preamble?.toString() }
}

/** Answers sudo's prompts, and returns a function for the end of stderr. */
function readErrors(channel: ClientChannel, sudoPassword: SudoPassword | undefined): () => string {
  let errors = ''
  let hasStarted = false
  let attempts = 0

  channel.stderr.setEncoding('utf8').on('data', async (text: string) => {
    errors += text
    const at = hasStarted ? -1 : errors.indexOf(`${START}\n`)
    if (at >= 0) {
      hasStarted = true
      errors = errors.slice(at + START.length)
    }

    errors = errors.slice(-STDERR_CHARACTERS)

    // After the start, the password would become part of the script's input.
    if (hasStarted || !sudoPassword || !errors.includes(SUDO_PROMPT)) return

    errors = ''

    const password = await sudoPassword(attempts++).catch(() => undefined)
    if (password === undefined) channel.end()
    else channel.write(`${password}\n`)
  })

  return () => errors
}

function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => line.trim() !== '')
}

/** A text as one word of the shell. */
export function quoteShellWord(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}

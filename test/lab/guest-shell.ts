/** Runs scripts in a guest, through the port that image/guest/serve serves. */
import { connect } from 'node:net'

/** How long a test waits: on a busy machine an emulated host needs minutes to start an agent. */
export const WAIT_MS = 600_000

/** What a script left behind. */
export interface ShellResult {
  /** 124 if it took too long. */
  readonly exitCode: number
  readonly stdout: string
  readonly stderr: string
}

/** How a script runs. */
export interface ShellOptions {
  /** Default `WAIT_MS`. */
  readonly timeoutMs?: number
  /** What it reads from stdin; nothing unless told. */
  readonly input?: string | Uint8Array
}

/** How long the answer may take beyond the script's own time. */
const GRACE_MS = 15_000

/** Runs a bash script behind a local port or socket path; raises when the guest does not answer. */
export function runInGuest(
  port: number | string,
  script: string,
  { timeoutMs = WAIT_MS, input = '' }: ShellOptions = {},
): Promise<ShellResult> {
  const parts = [Buffer.from(script), Buffer.from(input as Uint8Array)] as const
  const head = `${Math.ceil(timeoutMs / 1000)} ${parts[0].length} ${parts[1].length}\n`
  return new Promise((resolve, reject) => {
    const socket = typeof port === 'string' ? connect(port) : connect(port, '127.0.0.1')
    const chunks: Buffer[] = []
    socket.setTimeout(timeoutMs + GRACE_MS, () => socket.destroy(new Error('the guest is silent')))
    socket.on('error', reject)
    socket.on('data', (chunk: Buffer) => chunks.push(chunk))
    socket.on('close', () => {
      const result = parse(Buffer.concat(chunks))
      if (result) resolve(result)
      else reject(new Error('the guest ended before the script did'))
    })
    socket.write(Buffer.concat([Buffer.from(head), ...parts]))
  })
}

function parse(answer: Buffer): ShellResult | undefined {
  const end = answer.indexOf('\n')
  const [exitCode, out, err] = answer.toString('latin1', 0, end).split(' ').map(Number)
  if (end < 0 || answer.length !== end + 1 + out! + err!) return undefined
  return {
    exitCode: exitCode!,
    stdout: answer.toString('utf8', end + 1, end + 1 + out!),
    stderr: answer.toString('utf8', end + 1 + out!),
  }
}

/**
 * Starts a long-running tool, such as a kernel event monitor, and delivers its output line by line.
 * Like all other tools, it has no stdin and dies with this process.
 */
import { basename } from 'node:path'
import { createInterface } from 'node:readline'
import { KeelsonError } from '../errors/index.ts'
import { describeProcessExit, startCompanion } from './companion.ts'

/** A tool that is being listened to. */
export interface LineStream {
  /**
   * Settles when the tool has ended and its last line was handed over. Never rejects: the error
   * says how it ended, also when it was stopped.
   */
  readonly ended: Promise<KeelsonError>
  /** Ends the tool; idempotent. */
  stop(): void
}

const STDERR_TAIL = 2_000

/**
 * Starts a tool and hands over each line of its stdout. Raises FAILED_PRECONDITION when it is not
 * installed.
 */
export async function followLines(
  command: { readonly file: string; readonly args: readonly string[] },
  onLine: (line: string) => void,
): Promise<LineStream> {
  const child = await startCompanion(command)
  child.stdin.end()

  let errors = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-STDERR_TAIL)
  })

  const lines = createInterface({ input: child.stdout, crlfDelay: Number.POSITIVE_INFINITY })
  lines.on('line', onLine)

  const read = new Promise<void>((resolve) => lines.once('close', resolve))
  return {
    ended: Promise.all([describeProcessExit(child), read]).then(([how]) => {
      const details = errors.split('\n').filter((line) => line !== '')
      return new KeelsonError('UNAVAILABLE', `${basename(command.file)} ${how}`, { details })
    }),
    stop: () => void child.kill('SIGTERM'),
  }
}

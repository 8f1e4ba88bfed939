/** A client of BIRD's control socket, so that reading the sessions starts no process. */
import { createConnection } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'

const TIMEOUT_MS = 30_000
/** The last line of a reply has a space after its code. Codes from 8000 are errors. */
const LAST_LINE = /^(\d{4}) (.*)\n/m
const FIRST_ERROR_CODE = 8_000

/**
 * Sends one command and returns the lines of the reply without their codes; undefined if BIRD does
 * not run. Raises FAILED_PRECONDITION if it refuses, and UNAVAILABLE if it does not answer.
 */
export async function askBird(
  path: string,
  command: string,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const socket = createConnection({ path, timeout: TIMEOUT_MS })
  const abort = (): unknown => socket.destroy(new Error('the agent is stopping'))
  signal.addEventListener('abort', abort)
  socket.on('timeout', () => socket.destroy(new Error('timed out')))

  let received = ''
  let isGreeted = false
  try {
    for await (const chunk of socket.setEncoding('utf8')) {
      received += chunk
      const [, code, text] = LAST_LINE.exec(received) ?? []
      if (code === undefined) continue

      if (Number(code) >= FIRST_ERROR_CODE) {
        throw new KeelsonError('FAILED_PRECONDITION', `BIRD refused "${command}": ${text}`)
      }

      if (isGreeted) return received.split('\n').map((line) => line.replace(/^(\d{4}[- ]| )/, ''))

      isGreeted = true
      received = ''
      socket.write(`${command}\n`)
    }

    throw new Error('it closed the connection')
  } catch (cause) {
    if (cause instanceof KeelsonError) throw cause

    const { code } = cause as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ECONNREFUSED') return undefined
    throw new KeelsonError('UNAVAILABLE', 'BIRD does not answer', { cause })
  } finally {
    signal.removeEventListener('abort', abort)
    socket.destroy()
  }
}

/**
 * A pool of persistent virsh processes, because starting and connecting take ten times as long as
 * most commands. A hung command is ended by killing its process.
 */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  type InteractiveOutput,
  type InteractiveProcess,
  startInteractiveProcess,
} from '@keelson/shared/exec'
import type { Clock, Timer } from '@keelson/shared/runtime'

/** A command with its arguments. */
export type VirshCommand = readonly string[]

/** A pool of virsh processes that are connected to one libvirt daemon. */
export interface Virsh {
  /**
   * Runs commands in sequence and returns their output. Throws UNAVAILABLE if libvirt does not
   * respond, NOT_FOUND for an unknown VM, and otherwise libvirt's error for the failed command.
   */
  run(commands: readonly VirshCommand[], timeoutMs: number, signal?: AbortSignal): Promise<string>
  /** Ends the idle processes. Busy processes end after their command. */
  close(): void
}

/** Idle timeout of a virsh process: longer than the interval between commands on an idle node. */
const IDLE_MS = 45_000
/** These markers enclose the commands' output, and exclude virsh's prompts and echoed input. */
const BEGIN = '<<begin>>'
const END = '<<end>>'
/** Ends the response on both stdout and stderr. */
const OVER = '<<over>>'
const CONNECTION_ERROR =
  /failed to connect|no valid connection|socket is closed|end of file|(dis|re)connected (from|to)/i

const NO_FIRMWARE = /Unable to find (any|'efi') firmware/

/**
 * Creates a pool of interactive virsh processes for the libvirt at `uri`. Each call takes an idle
 * process or starts a new one; processes that stay idle are ended.
 */
export function openVirsh(uri: string, clock: Clock): Virsh {
  const idle = new Map<InteractiveProcess, Timer>()
  let isClosed = false

  function endIdleProcess(shell: InteractiveProcess): void {
    idle.get(shell)?.cancel()
    idle.delete(shell)
    shell.end()
  }

  /**
   * Takes a healthy virsh process from the idle pool, or starts a new one. Prefers the most
   * recently used process, so that the others time out under low load.
   */
  async function acquireProcess(): Promise<InteractiveProcess> {
    for (const [shell, timer] of [...idle].reverse()) {
      timer.cancel()
      idle.delete(shell)
      if (shell.isSound()) return shell

      shell.end()
    }

    // root's readline configuration must not change how virsh interprets its input.
    return startInteractiveProcess({
      file: 'virsh',
      args: ['-q', '-c', uri],
      env: { INPUTRC: '/dev/null' },
    })
  }

  return {
    async run(commands, timeoutMs, signal) {
      const text = buildInput(commands)
      const shell = await acquireProcess()
      const { stderr, stdout } = await shell
        .ask({ text, isWhole: isResponseComplete, timeoutMs, signal })
        .catch((error) => {
          shell.end()
          if (!isCode(error, 'UNAVAILABLE')) throw error

          // virsh dies silently of SIGPIPE if it writes to a daemon that has just exited.
          const cause =
            joinErrorLines(error.details) || `lost the connection to libvirt: ${error.message}`

          throw new KeelsonError('UNAVAILABLE', cause)
        })

      // OVER, BEGIN and END are markers that `buildInput` has virsh print around its response.
      const errorLines = stderr.split('\n').filter((line) => !line.includes(OVER))
      const failure = parseFailure(errorLines)

      // Return the process to the pool, unless the pool is closed or the connection was lost.
      if (isClosed || failure?.code === 'UNAVAILABLE') {
        shell.end()
      } else {
        const timer = clock.after(IDLE_MS, () => endIdleProcess(shell))
        idle.set(shell, timer)
      }

      if (failure) throw failure
      return stdout.slice(stdout.indexOf(BEGIN) + BEGIN.length, stdout.lastIndexOf(END))
    },
    close() {
      isClosed = true
      for (const shell of [...idle.keys()]) endIdleProcess(shell)
    },
  }
}

/**
 * Builds the input for an interactive virsh. The first line runs the commands between the BEGIN and
 * END markers. The second prints OVER on stderr and stdout to end the response. It is a separate
 * line because virsh skips a whole line that it cannot parse.
 */
function buildInput(commands: readonly VirshCommand[]): string {
  // virsh repeats its input in its output, where a marker would be found too early. So each marker
  // is typed with empty quotes in it, which disappear only when the echo command runs.
  const echo = (marker: string, flag = '') => `echo ${flag} ${marker.replace('<<', "<''<")}`

  const quotedCommands = commands.map((command) => command.map(quote).join(' '))
  const commandLine = [echo(BEGIN), ...quotedCommands, echo(END)].join('; ')
  const endOfResponseLine = [echo(OVER, '--err'), echo(OVER)].join('; ')
  return `${commandLine}\n${endOfResponseLine}\n`
}

/** Whether virsh has printed the final marker on both streams. On stdout, a prompt may follow. */
function isResponseComplete({ stderr, stdout }: InteractiveOutput): boolean {
  return stderr.endsWith(`${OVER}\n`) && stdout.includes(OVER, Math.max(0, stdout.length - 100))
}

/**
 * Quotes an argument for virsh's shell. Rejects control characters, which its line editor would
 * interpret as keystrokes.
 */
function quote(word: string): string {
  if (/\p{Cc}/u.test(word)) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot pass ${JSON.stringify(word)} to virsh`)
  }

  return /^[\w./:=+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
}

/** Converts virsh's stderr lines to an error with a fitting code; undefined if they have none. */
function parseFailure(lines: readonly string[]): KeelsonError | undefined {
  if (!lines.some((line) => line.startsWith('error: '))) return undefined

  const message = joinErrorLines(lines)
  if (CONNECTION_ERROR.test(message)) return new KeelsonError('UNAVAILABLE', message)

  if (NO_FIRMWARE.test(message)) {
    return new KeelsonError('FAILED_PRECONDITION', 'the node has no suitable UEFI firmware', {
      details: ['on the node: apt-get install ovmf', message],
    })
  }

  const isMissing = /failed to get domain|Domain not found/.test(message)
  return new KeelsonError(isMissing ? 'NOT_FOUND' : 'FAILED_PRECONDITION', message)
}

/** Joins virsh's error lines into one message, without their "error: " prefixes. */
function joinErrorLines(lines: readonly string[]): string {
  const messages = lines.map((line) => line.replace(/^error: /, '').trim())
  return messages.filter((line) => line !== '').join(': ')
}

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

/** The way to one libvirt. */
export interface Virsh {
  /**
   * Runs commands in sequence and returns their output. Throws UNAVAILABLE if libvirt does not
   * respond, NOT_FOUND for an unknown VM, and otherwise libvirt's error for the failed command.
   */
  run(commands: readonly VirshCommand[], timeoutMs: number, signal?: AbortSignal): Promise<string>
  /** Ends those that wait. */
  close(): void
}

/** Idle timeout of a virsh process: longer than the interval between commands on an idle node. */
const IDLE_MS = 45_000
/** Between the marks are the answers, without prompts and what virsh repeats of the question. */
const [BEGIN, END, OVER] = ['<<begin>>', '<<end>>', '<<over>>'] as const
const AWAY =
  /failed to connect|no valid connection|socket is closed|end of file|(dis|re)connected (from|to)/i

const NO_FIRMWARE = /Unable to find (any|'efi') firmware/

/** The libvirt at `uri`. */
export function openVirsh(uri: string, clock: Clock): Virsh {
  const idle = new Map<InteractiveProcess, Timer>()
  let isClosed = false

  function leave(dialogue: InteractiveProcess): void {
    idle.get(dialogue)?.cancel()
    idle.delete(dialogue)
    dialogue.end()
  }

  /** The one that was used last, so that the others end when there is little to do. */
  async function take(): Promise<InteractiveProcess> {
    for (const [dialogue, timer] of [...idle].reverse()) {
      timer.cancel()
      idle.delete(dialogue)
      if (dialogue.isSound()) return dialogue

      dialogue.end()
    }

    // Its line editor is to take bytes as they are, whatever root likes in his shell.
    return startInteractiveProcess({
      file: 'virsh',
      args: ['-q', '-c', uri],
      env: { INPUTRC: '/dev/null' },
    })
  }

  return {
    async run(commands, timeoutMs, signal) {
      const text = questionOf(commands)
      const dialogue = await take()
      const { stderr, stdout } = await dialogue
        .ask({ text, isWhole, timeoutMs, signal })
        .catch((error) => {
          dialogue.end()
          if (!isCode(error, 'UNAVAILABLE')) throw error

          // virsh dies silently of SIGPIPE if it writes to a daemon that has just exited.
          const cause = wordsOf(error.details) || `lost the connection to libvirt: ${error.message}`
          throw new KeelsonError('UNAVAILABLE', cause)
        })

      const complaints = stderr.split('\n').filter((line) => !line.includes(OVER))
      const failure = failureOf(complaints)
      if (isClosed || failure?.code === 'UNAVAILABLE') {
        dialogue.end()
      } else {
        const timer = clock.after(IDLE_MS, () => leave(dialogue))
        idle.set(dialogue, timer)
      }

      if (failure) throw failure
      return stdout.slice(stdout.indexOf(BEGIN) + BEGIN.length, stdout.lastIndexOf(END))
    },
    close() {
      isClosed = true
      for (const dialogue of [...idle.keys()]) leave(dialogue)
    },
  }
}

/** A line that virsh cannot read runs no part of itself, so the last marks have their own. */
function questionOf(commands: readonly VirshCommand[]): string {
  const echo = (metadata: string, how = '') => `echo ${how} ${metadata.replace('<<', "<''<")}`
  const lines = [
    [echo(BEGIN), ...commands.map((command) => command.map(quote).join(' ')), echo(END)],
    [echo(OVER, '--err'), echo(OVER)],
  ]

  return lines.map((line) => `${line.join('; ')}\n`).join('')
}

function isWhole({ stderr, stdout }: InteractiveOutput): boolean {
  return stderr.endsWith(`${OVER}\n`) && stdout.includes(OVER, Math.max(0, stdout.length - 100))
}

/** To its line editor a control character would be a key. */
function quote(word: string): string {
  if (/\p{Cc}/u.test(word)) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot pass ${JSON.stringify(word)} to virsh`)
  }

  return /^[\w./:=+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
}

function failureOf(lines: readonly string[]): KeelsonError | undefined {
  if (!lines.some((line) => line.startsWith('error: '))) return undefined

  const message = wordsOf(lines)
  if (AWAY.test(message)) return new KeelsonError('UNAVAILABLE', message)

  if (NO_FIRMWARE.test(message)) {
    return new KeelsonError('FAILED_PRECONDITION', 'the node has no suitable UEFI firmware', {
      details: ['on the node: apt-get install ovmf', message],
    })
  }

  const isMissing = /failed to get domain|Domain not found/.test(message)
  return new KeelsonError(isMissing ? 'NOT_FOUND' : 'FAILED_PRECONDITION', message)
}

/** What libvirt says, without the word "error" before each line. */
function wordsOf(lines: readonly string[]): string {
  const words = lines.map((line) => line.replace(/^error: /, '').trim())
  return words.filter((line) => line !== '').join(': ')
}

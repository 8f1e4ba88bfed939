/** Runs commands on the source server, with names and paths as arguments and never as code. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { quoteShellWord, type RemoteHost, type RemoteRun } from '@keelson/shared/exec'

/** A shell script, which gets its `args` as "$1", "$2" and so on. */
export interface RemoteCommand extends RemoteRun {
  /** Completes "cannot … on the source". */
  readonly action: string
  readonly script: string
  readonly args?: readonly (string | number)[]
}

/** Resolves to the script's output. FAILED_PRECONDITION with its error output if it fails. */
export async function runRemote(host: RemoteHost, command: RemoteCommand): Promise<string> {
  const { action, args = [], script } = command
  const words = args.map((word) => quoteShellWord(String(word))).join(' ')
  try {
    return await host.run(`set -e -- ${words}\nexport LC_ALL=C\n${script}`, command)
  } catch (error) {
    if (!isCode(error, 'UNKNOWN')) throw error

    const { details } = KeelsonError.from(error)
    throw new KeelsonError('FAILED_PRECONDITION', `cannot ${action} on the source`, { details })
  }
}

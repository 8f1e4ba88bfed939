/**
 * Runs `zfs` and `zpool`. Every failure exits with 1, so errors are classified by their output,
 * which the runner forces to English.
 */
import { type Code, type ErrorOptions, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'

/** How a run may end. */
export interface RunOptions {
  readonly signal?: AbortSignal | undefined
  /** Default 2 minutes: a busy pool may take some seconds to write what it must. */
  readonly timeoutMs?: number
  readonly maxOutputBytes?: number
}

type Meaning = readonly [text: RegExp, code: Code, reason?: ErrorOptions['reason']]

const MEANINGS: readonly Meaning[] = [
  [/does not exist|no such pool|no such dataset|could not find any snapshots/, 'NOT_FOUND'],
  [/already exists/, 'ALREADY_EXISTS'],
  [
    /is busy|has dependent clones|has children|clone exists|is in use/,
    'FAILED_PRECONDITION',
    'in-use',
  ],
  [/out of space|no space left|greater than available space/i, 'RESOURCE_EXHAUSTED'],
  [/permission denied/i, 'PERMISSION_DENIED'],
  [/I\/O is currently suspended/, 'UNAVAILABLE'],
]

const UNKNOWN_MEANING: Meaning = [/^/, 'FAILED_PRECONDITION']

/** Output of a run that succeeded. Raises what `explainFailure` makes of any other. */
export async function runZfsTool(
  runner: CommandRunner,
  file: 'zfs' | 'zpool',
  args: readonly string[],
  { timeoutMs = 120_000, ...options }: RunOptions = {},
): Promise<string> {
  const acceptExitCodes = [0, 1, 2]
  const result = await runner.run({ file, args, timeoutMs, acceptExitCodes, ...options })
  if (result.exitCode === 0) return result.stdout
  throw explainFailure([file, ...args], result.stderr)
}

/** The error of a failed run, by what the tool printed. Pure. */
export function explainFailure(line: readonly string[], stderr: string): KeelsonError {
  const [file, verb] = line
  const lines = stderr.split('\n').filter((text) => text.trim() !== '')
  const missing = /modules? (are|is) not loaded|modprobe/.test(stderr)
  if (missing) {
    return new KeelsonError(
      'FAILED_PRECONDITION',
      'this kernel has no ZFS (Debian package zfs-dkms)',
      {
        details: lines,
      },
    )
  }

  const [, code, reason] = MEANINGS.find(([text]) => text.test(stderr)) ?? UNKNOWN_MEANING
  return new KeelsonError(code, `${file} ${verb} failed: ${lines[0] ?? 'no error output'}`, {
    ...(reason && { reason }),
    details: [`command: ${line.join(' ')}`, ...lines.slice(1)],
  })
}

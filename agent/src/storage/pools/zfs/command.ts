/**
 * Runs `zfs` and `zpool`. Every failure exits with 1, so errors are classified by their output,
 * which the runner forces to English.
 */
import { type Code, type ErrorOptions, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'

/** Cancellation and limits of a command. */
export interface RunOptions {
  readonly signal?: AbortSignal | undefined
  /** Default 2 minutes, because a busy zpool can take several seconds to sync a change. */
  readonly timeoutMs?: number
  readonly maxOutputBytes?: number
}

type ErrorPattern = readonly [text: RegExp, code: Code, reason?: ErrorOptions['reason']]

const ERROR_PATTERNS: readonly ErrorPattern[] = [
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

const FALLBACK_PATTERN: ErrorPattern = [/^/, 'FAILED_PRECONDITION']

/** Runs `zfs` or `zpool` and returns its stdout. `explainFailure` classifies a failure. */
export async function runZfsTool(
  runner: CommandRunner,
  file: 'zfs' | 'zpool',
  args: readonly string[],
  { timeoutMs = 120_000, ...options }: RunOptions = {},
): Promise<string> {
  // Accept failures (1) and usage errors (2), so that their stderr can be classified below.
  const acceptExitCodes = [0, 1, 2]
  const result = await runner.run({ file, args, timeoutMs, acceptExitCodes, ...options })
  if (result.exitCode === 0) return result.stdout
  throw explainFailure([file, ...args], result.stderr)
}

/** Converts a failed ZFS command's stderr into a KeelsonError with a matching code. Pure. */
export function explainFailure(argv: readonly string[], stderr: string): KeelsonError {
  const [file, subcommand] = argv
  const lines = stderr.split('\n').filter((text) => text.trim() !== '')
  const isModuleMissing = /modules? (are|is) not loaded|modprobe/.test(stderr)
  if (isModuleMissing) {
    return new KeelsonError(
      'FAILED_PRECONDITION',
      'this kernel has no ZFS (Debian package zfs-dkms)',
      {
        details: lines,
      },
    )
  }

  const [, code, reason] =
    ERROR_PATTERNS.find(([pattern]) => pattern.test(stderr)) ?? FALLBACK_PATTERN

  return new KeelsonError(code, `${file} ${subcommand} failed: ${lines[0] ?? 'no error output'}`, {
    ...(reason && { reason }),
    details: [`command: ${argv.join(' ')}`, ...lines.slice(1)],
  })
}

/**
 * Runs LVM's tools. Every failure exits with 5, so errors are classified by their output, which the
 * runner forces to English. Stdin is closed, so unexpected prompts are answered with "no".
 */
import { type Code, type ErrorOptions, KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner } from '@keelson/shared/exec'

type ErrorPattern = readonly [text: RegExp, code: Code, reason?: ErrorOptions['reason']]

const ERROR_PATTERNS: readonly ErrorPattern[] = [
  [/Multiple VGs found with the same name/, 'FAILED_PRECONDITION'],
  [/Volume group ".*" not found|Failed to find|No PV found/, 'NOT_FOUND'],
  [/already exists/, 'ALREADY_EXISTS'],
  [/ in use|is used by another device|contains a filesystem/, 'FAILED_PRECONDITION', 'in-use'],
  [/insufficient (suitable |free )|reached threshold|Insufficient/, 'RESOURCE_EXHAUSTED'],
]

const FALLBACK_PATTERN: ErrorPattern = [/^/, 'FAILED_PRECONDITION']
const FAILURE_EXIT_CODE = 5
/**
 * Output lines unrelated to the failure. On nodes with a devices file, Keelson's filter makes LVM
 * warn that it ignores filters.
 */
const NOISE =
  /^(WARNING|File descriptor|Fix duplicate VG names|Please remove the lvm.conf|Devices file )/

/** Time and output limits of a command. */
export type RunLimits = Pick<Command, 'timeoutMs' | 'stallMs' | 'maxOutputBytes' | 'finishesAlone'>

/** For tools that only read. */
export const READ_COMMAND_LIMITS: RunLimits = {
  timeoutMs: 300_000,
  stallMs: 120_000,
  maxOutputBytes: 64 * 1024 * 1024,
}

/**
 * For commands that change LVM state. Neither cancellation nor the agent's exit interrupts them,
 * because LVM briefly suspends volumes and would leave them suspended. The next command waits for
 * LVM's own lock.
 */
export const WRITE_COMMAND_LIMITS: RunLimits = { timeoutMs: 86_400_000, finishesAlone: true }

/** Runs an LVM command and returns its stdout. `explainFailure` classifies a failure. */
export async function runLvmTool(
  runner: CommandRunner,
  configuration: string,
  [file = '', ...args]: readonly string[],
  limits: RunLimits,
): Promise<string> {
  // `lvm` expects its subcommand before any option.
  const subcommand = file === 'lvm' ? args.slice(0, 1) : []
  const result = await runner.run({
    file,
    args: [...subcommand, '--config', configuration, ...args.slice(subcommand.length)],
    ...limits,
    acceptExitCodes: [0, FAILURE_EXIT_CODE],
    failureCode: 'FAILED_PRECONDITION',
  })
  if (result.exitCode === 0) return result.stdout
  throw explainFailure([file, ...args], result.stderr)
}

/** Converts a failed LVM command's stderr into a KeelsonError with a matching code. Pure. */
export function explainFailure(argv: readonly string[], stderr: string): KeelsonError {
  const allLines = stderr
    .split('\n')
    .map((text) => text.trim())
    .filter((text) => text !== '')

  const relevantLines = allLines.filter((text) => !NOISE.test(text))
  const lines = relevantLines.length > 0 ? relevantLines : allLines
  const command = `command: ${argv.join(' ')}`
  const lacksDeviceMapper = /device-mapper (driver|is)|device-mapper target/.test(stderr)
  if (lacksDeviceMapper) {
    return new KeelsonError(
      'FAILED_PRECONDITION',
      'the kernel lacks the device-mapper support that LVM needs',
      {
        details: [...lines, command],
      },
    )
  }

  const output = lines.join('\n')
  const [, code, reason] =
    ERROR_PATTERNS.find(([pattern]) => pattern.test(output)) ?? FALLBACK_PATTERN

  return new KeelsonError(code, `${argv[0]} failed: ${lines[0] ?? 'no error output'}`, {
    ...(reason && { reason }),
    details: [...lines.slice(1), command],
  })
}

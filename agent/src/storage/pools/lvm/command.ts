/**
 * Runs LVM's tools. Every failure exits with 5, so errors are classified by their output, which the
 * runner forces to English. Stdin is closed, so unexpected prompts are answered with "no".
 */
import { type Code, type ErrorOptions, KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner } from '@keelson/shared/exec'

type Meaning = readonly [text: RegExp, code: Code, reason?: ErrorOptions['reason']]

const MEANINGS: readonly Meaning[] = [
  [/Multiple VGs found with the same name/, 'FAILED_PRECONDITION'],
  [/Volume group ".*" not found|Failed to find|No PV found/, 'NOT_FOUND'],
  [/already exists/, 'ALREADY_EXISTS'],
  [/ in use|is used by another device|contains a filesystem/, 'FAILED_PRECONDITION', 'in-use'],
  [/insufficient (suitable |free )|reached threshold|Insufficient/, 'RESOURCE_EXHAUSTED'],
]

const UNKNOWN_MEANING: Meaning = [/^/, 'FAILED_PRECONDITION']
const FAILED = 5
/**
 * Output lines unrelated to the failure. On nodes with a devices file, Keelson's filter makes LVM
 * warn that it ignores filters.
 */
const NOISE =
  /^(WARNING|File descriptor|Fix duplicate VG names|Please remove the lvm.conf|Devices file )/

/** How a run may end. */
export type RunLimits = Pick<Command, 'timeoutMs' | 'stallMs' | 'maxOutputBytes' | 'finishesAlone'>

/** For tools that only read. */
export const READ_COMMAND_LIMITS: RunLimits = {
  timeoutMs: 300_000,
  stallMs: 120_000,
  maxOutputBytes: 64 * 1024 * 1024,
}

/**
 * For tools that change something. Nothing stops them half way, neither a caller who lost interest
 * nor the end of this process: volumes are frozen for a moment and would stay so for ever. The next
 * tool waits for LVM's own lock.
 */
export const WRITE_COMMAND_LIMITS: RunLimits = { timeoutMs: 86_400_000, finishesAlone: true }

/** Output of a run that succeeded. Raises what `explainFailure` makes of any other. */
export async function runLvmTool(
  runner: CommandRunner,
  configuration: string,
  [file = '', ...args]: readonly string[],
  limits: RunLimits,
): Promise<string> {
  // The umbrella command takes its own verb first.
  const verb = file === 'lvm' ? args.slice(0, 1) : []
  const result = await runner.run({
    file,
    args: [...verb, '--config', configuration, ...args.slice(verb.length)],
    ...limits,
    acceptExitCodes: [0, FAILED],
    failureCode: 'FAILED_PRECONDITION',
  })
  if (result.exitCode === 0) return result.stdout
  throw explainFailure([file, ...args], result.stderr)
}

/** The error of a failed run, by what the tool printed. Pure. */
export function explainFailure(line: readonly string[], stderr: string): KeelsonError {
  const all = stderr
    .split('\n')
    .map((text) => text.trim())
    .filter((text) => text !== '')

  const telling = all.filter((text) => !NOISE.test(text))
  const lines = telling.length > 0 ? telling : all
  const command = `command: ${line.join(' ')}`
  if (/device-mapper (driver|is)|device-mapper target/.test(stderr)) {
    return new KeelsonError('FAILED_PRECONDITION', 'this kernel lacks what LVM needs', {
      details: [...lines, command],
    })
  }

  const said = lines.join('\n')
  const [, code, reason] = MEANINGS.find(([text]) => text.test(said)) ?? UNKNOWN_MEANING
  return new KeelsonError(code, `${line[0]} failed: ${lines[0] ?? 'no error output'}`, {
    ...(reason && { reason }),
    details: [...lines.slice(1), command],
  })
}

/**
 * Runs DRBD's command-line tools with limits, redacts secrets from their output and classifies
 * their errors.
 */
import { type Code, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'

/** Calls DRBD's tools. */
export interface DrbdTools {
  /** `drbdadm` with the configuration file of one resource. */
  adm(configPath: string, args: readonly string[], call?: ToolCall): Promise<string>
  /** `drbdsetup`, which talks to the kernel without any configuration. */
  setup(args: readonly string[], call?: ToolCall): Promise<string>
  /** `drbdmeta` on a backing device that is not attached; undefined if its command fails. */
  meta(args: readonly string[], call?: ToolCall): Promise<string | undefined>
}

/** What any call accepts. */
export interface ToolCall {
  readonly signal?: AbortSignal | undefined
  /** Code of a failure of no known kind. Default FAILED_PRECONDITION. */
  readonly failureCode?: Code
  /** How many resources it is for; each adds its own time to the limit. Default 1. */
  readonly resourceCount?: number
}

const LIMITS = { timeoutMs: 45_000 } as const
/** Metadata of a large device takes its time; only silence is a reason to give up. */
const METADATA_LIMITS = { timeoutMs: 30 * 60_000, stallMs: 45_000 } as const
/**
 * How drbdmeta exits when its command fails, as without metadata: with 1, and since drbd-utils 9.32
 * also with 255. A device that it cannot open or read gives other codes, which remain errors.
 */
const METADATA_FAILURES = [1, 255]

/** Tools that are run by `runner`. */
export function createDrbdTools(runner: CommandRunner): DrbdTools {
  const run = async (file: string, args: readonly string[], call: ToolCall, limits: object) => {
    const { signal, failureCode = 'FAILED_PRECONDITION' } = call
    const acceptExitCodes = file === 'drbdmeta' ? [0, ...METADATA_FAILURES] : [0]
    const command = { file, args, ...LIMITS, ...limits, acceptExitCodes, failureCode, signal }
    try {
      return await runner.run(command)
    } catch (error) {
      throw error instanceof KeelsonError ? explain(error) : error
    }
  }

  return {
    async adm(configPath, args, call = {}) {
      const timeoutMs = LIMITS.timeoutMs * (call.resourceCount ?? 1)
      return (await run('drbdadm', ['-c', configPath, ...args], call, { timeoutMs })).stdout
    },
    async setup(args, call = {}) {
      return (await run('drbdsetup', args, call, {})).stdout
    },
    async meta(args, call = {}) {
      const result = await run('drbdmeta', ['--force', ...args], call, METADATA_LIMITS)
      return result.exitCode === 0 ? result.stdout : undefined
    },
  }
}

/** The tools repeat the command that failed, and with it the secret of the resource. */
function explain(error: KeelsonError): KeelsonError {
  const details = error.details.map((line) =>
    line.replace(/(shared-secret[= ]"?)[^\s";]+/g, '$1(hidden)'),
  )

  const text = details.join('\n')
  if (/\(-12\)|held open/.test(text)) {
    return new KeelsonError('FAILED_PRECONDITION', 'another process has the device open', {
      reason: 'in-use',
      details,
    })
  }

  // A tiebreaker can get its disk before its peers have applied the new configuration.
  if (/intentional diskless on a peer/.test(text)) {
    return new KeelsonError('UNAVAILABLE', 'waiting for its peers to accept its disk', {
      reason: 'peer-not-ready',
    })
  }

  const said = details.find((line) => /Failure: |State change failed: /.test(line))
  const problem = said?.replace(/^.*?(Failure|State change failed): (\(-?\d+\) )?/, '')
  const message = problem === undefined ? error.message : `${error.message}: ${problem}`
  return new KeelsonError(error.code, message, { cause: error.cause, details })
}

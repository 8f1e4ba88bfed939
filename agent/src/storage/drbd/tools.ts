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

/** Options of one tool invocation. */
export interface ToolCall {
  readonly signal?: AbortSignal | undefined
  /** The error code of an unclassified failure. Default FAILED_PRECONDITION. */
  readonly failureCode?: Code
  /** The number of resources in the call, which multiplies the timeout. Default 1. */
  readonly resourceCount?: number
}

const LIMITS = { timeoutMs: 45_000 } as const
/** Writing the metadata of a large device is slow, so give up early only if the output stalls. */
const METADATA_LIMITS = { timeoutMs: 30 * 60_000, stallMs: 45_000 } as const
/**
 * How drbdmeta exits when its command fails, as without metadata: with 1, and since drbd-utils 9.32
 * also with 255. A device that it cannot open or read gives other codes, which remain errors.
 */
const METADATA_FAILURES = [1, 255]

/**
 * Wraps drbdadm, drbdsetup and drbdmeta with timeouts and error classification. Each method returns
 * the tool's output; `meta` returns undefined if its command fails, as on a disk without metadata.
 */
export function createDrbdTools(runner: CommandRunner): DrbdTools {
  const run = async (
    file: string,
    args: readonly string[],
    call: ToolCall,
    limitOverrides: object,
  ) => {
    const { signal, failureCode = 'FAILED_PRECONDITION' } = call
    const acceptExitCodes = file === 'drbdmeta' ? [0, ...METADATA_FAILURES] : [0]
    const command = {
      file,
      args,
      ...LIMITS,
      ...limitOverrides,
      acceptExitCodes,
      failureCode,
      signal,
    }

    try {
      return await runner.run(command)
    } catch (error) {
      throw error instanceof KeelsonError ? classifyError(error) : error
    }
  }

  return {
    async adm(configPath, args, call = {}) {
      // A call for several resources gets the normal time limit once per resource.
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

/** Classifies a tool's error, and redacts the shared secret from the command that it echoes. */
function classifyError(error: KeelsonError): KeelsonError {
  const details = error.details.map((line) =>
    line.replace(/(shared-secret[= ]"?)[^\s";]+/g, '$1(hidden)'),
  )

  const text = details.join('\n')
  // -12 is DRBD's error code for a device that is held open.
  if (/\(-12\)|held open/.test(text)) {
    return new KeelsonError('FAILED_PRECONDITION', 'another process has the device open', {
      reason: 'in-use',
      details,
    })
  }

  // When a tiebreaker becomes a diskful replica, peers with the old configuration refuse its disk.
  if (/intentional diskless on a peer/.test(text)) {
    return new KeelsonError('UNAVAILABLE', 'waiting for its peers to accept its disk', {
      reason: 'peer-not-ready',
    })
  }

  // A primary refuses to let a replica go that it needs for quorum, until it may write alone.
  if (/refused by peer node/.test(text) && /^command: drbdsetup down /m.test(text)) {
    return new KeelsonError('UNAVAILABLE', 'waiting until its primary can do without it', {
      reason: 'peer-not-ready',
    })
  }

  const failureLine = details.find((line) => /Failure: |State change failed: /.test(line))
  const problem = failureLine?.replace(/^.*?(Failure|State change failed): (\(-?\d+\) )?/, '')
  const message = problem === undefined ? error.message : `${error.message}: ${problem}`
  return new KeelsonError(error.code, message, { cause: error.cause, details })
}

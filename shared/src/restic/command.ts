/** Builds the arguments and environment of a restic run. Secrets are only in the environment. */
import { tmpdir } from 'node:os'
import { isS3Location, type RepositoryAccess } from '../backup-format/index.ts'
import type { StreamCommand } from '../exec/index.ts'
import { explainFailure } from './errors.ts'
import type { ReachedTarget } from './relayed-files.ts'
import { requireCredentials } from './s3.ts'
import { locate } from './target.ts'

/** Settings for all runs on a repository. */
export interface ResticOptions {
  readonly signal?: AbortSignal | undefined
  /** Where restic assembles packs before it uploads them. Default: the system's. */
  readonly temporaryDirectory?: string
}

const STALL_MS = 20 * 60_000
/** restic reads no input while it uploads this much. */
const BUFFERED_BYTES = 128 * 2 ** 20

/** Builds a run. It inherits no variables, so the target's keys are its only credentials. */
export function resticCommand(
  target: ReachedTarget,
  { name, password }: RepositoryAccess,
  { signal, temporaryDirectory = tmpdir() }: ResticOptions,
  args: readonly string[],
): StreamCommand {
  const env: Record<string, string> = {
    RESTIC_REPOSITORY: locate(target, name),
    RESTIC_PASSWORD: password,
    TMPDIR: temporaryDirectory,
  }
  if (target.relay) {
    env.RESTIC_REPOSITORY = `rest:${target.relay.restUrl}/${name}/`
  } else if (isS3Location(target.location)) {
    const { accessKeyId, secretAccessKey } = requireCredentials(target)
    env.RESTIC_REPOSITORY = `s3:${locate(target, name)}`
    env.AWS_ACCESS_KEY_ID = accessKeyId
    env.AWS_SECRET_ACCESS_KEY = secretAccessKey
    if (target.region) env.AWS_DEFAULT_REGION = target.region
  }

  const limitKiB = Math.ceil((target.bandwidthBytesPerSecond ?? 0) / 1024)
  const limits = limitKiB > 0 ? [`--limit-upload=${limitKiB}`, `--limit-download=${limitKiB}`] : []
  return {
    file: 'restic',
    // A cache would hide damage in the target from a verification.
    args: [...args, '--no-cache', '--quiet', ...limits],
    env,
    signal,
    stallMs: stallTimeMs(target),
    explain: (failure) => explainFailure(failure, target.location),
  }
}

/** How long a transfer may show no progress. */
export function stallTimeMs({ bandwidthBytesPerSecond }: ReachedTarget): number {
  return STALL_MS + (1_000 * BUFFERED_BYTES) / (bandwidthBytesPerSecond || Infinity)
}

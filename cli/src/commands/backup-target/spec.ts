/** The flags that set a backup target's spec. */
import type { BackupTargetSpec } from '@keelson/shared/api'
import { parseSizeInput } from '@keelson/shared/model'
import {
  type Arguments,
  type Invocation,
  optionalToggle,
  text,
  wholeNumber,
} from '../../verb/index.ts'

/** Shared by `create` and `update`. */
export const specFlags = {
  location: text('url|path', 'S3 URL with the bucket, or a directory that all nodes share'),
  region: text('name', 'S3 region'),
  bandwidth: text('size', 'bytes per second for each job, such as 50MiB; 0 for no limit'),
  jobsPerNode: wholeNumber('count', 'jobs that a node runs at a time (default: 2)', [1, 16]),
  readOnly: optionalToggle(
    'allow creating and deleting backups (default); --read-only refuses both',
  ),
}

/** The spec with the given flags applied. */
export function changedSpec(
  spec: BackupTargetSpec,
  flags: Invocation<Arguments, typeof specFlags>['flags'],
): BackupTargetSpec {
  const { bandwidth } = flags
  return {
    location: flags.location ?? spec.location,
    region: flags.region ?? spec.region,
    bandwidthBytesPerSecond:
      bandwidth === undefined
        ? spec.bandwidthBytesPerSecond
        : BigInt(parseSizeInput(bandwidth.replace(/\/s$/, ''), 'rate')),
    maxJobsPerNode: flags.jobsPerNode ?? spec.maxJobsPerNode,
    readOnly: flags.readOnly ?? spec.readOnly,
  }
}

/** Parses the coordinator's flags that give a backup target and the files with its secrets. */
import { resolve } from 'node:path'
import { isS3Location, isValidLocation } from '@keelson/shared/backup-format'
import { KeelsonError } from '@keelson/shared/errors'

/** A backup target, and the files with its secrets. */
export interface TargetOptions {
  readonly location: string
  readonly region: string
  readonly keyFile: string
  readonly credentialsFile: string | undefined
}

const TARGET_FLAGS = ['from', 'keyFile', 'credentialsFile', 'region'] as const

type TargetFlags = { readonly [Flag in (typeof TARGET_FLAGS)[number]]?: string | undefined }

/** Whether any flag of a backup target is given. */
export function hasTargetFlag(flags: TargetFlags): boolean {
  return TARGET_FLAGS.some((flag) => flags[flag] !== undefined)
}

/** Raises INVALID_ARGUMENT. */
export function targetOptions(flags: TargetFlags): TargetOptions {
  const { credentialsFile, from, keyFile, region = '' } = flags
  if (!from || !keyFile) {
    throw new KeelsonError('INVALID_ARGUMENT', 'a backup target needs --from and --key-file')
  }

  const location = from.includes('://') ? from : resolve(from)
  if (!isValidLocation(location)) {
    throw new KeelsonError('INVALID_ARGUMENT', '--from must be a directory or https://HOST/BUCKET')
  }

  if (isS3Location(location) && !credentialsFile) {
    throw new KeelsonError('INVALID_ARGUMENT', 'an S3 target needs --credentials-file')
  }

  return { location, region, keyFile, credentialsFile }
}

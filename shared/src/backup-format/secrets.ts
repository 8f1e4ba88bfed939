/**
 * Parses the files with a backup target's recovery key and S3 credentials. `path` is for error
 * messages.
 */
import { KeelsonError } from '../errors/index.ts'

/** The access key of an S3 target. */
export interface S3Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
}

/** The key in lower case. Raises INVALID_ARGUMENT. */
export function parseRecoveryKey(content: string, path: string): string {
  const key = content.trim().toLowerCase()
  if (/^[0-9a-f]{64}$/.test(key)) return key
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `${path} is not a recovery key, which has 64 hexadecimal digits`,
  )
}

/** Accepts an environment file, and an AWS credentials file with one profile. */
export function parseS3Credentials(content: string, path: string): S3Credentials {
  return {
    accessKeyId: setting(content, 'AWS_ACCESS_KEY_ID', path),
    secretAccessKey: setting(content, 'AWS_SECRET_ACCESS_KEY', path),
  }
}

function setting(content: string, name: string, path: string): string {
  const assignment = new RegExp(`^(?:export )?${name}[ \\t]*=(.+)`, 'i')
  const values = content.split('\n').flatMap((line) => assignment.exec(line.trim())?.[1] ?? [])
  if (values.length !== 1) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${path} must have one line ${name}=…, but has ${values.length}`,
    )
  }

  return values[0]!.trim().replace(/^(["'])(.*)\1$/, '$2')
}

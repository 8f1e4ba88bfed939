/**
 * Reads a backup target's recovery key and S3 credentials, and stores them in the cluster. They
 * come from files, never from arguments.
 */
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { type BackupTarget, BackupTargetServiceService } from '@keelson/shared/api'
import { parseRecoveryKey, parseS3Credentials } from '@keelson/shared/backup-format'
import { errorChain } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { readTextIn } from '../../files/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { type Arguments, type Invocation, type Session, text } from '../../verb/index.ts'

const FILE = { complete: 'file' }

/** Shared by `create` and `update`. */
export const secretFlags = {
  saveKey: text('file', 'generate a recovery key and write it to this new file', FILE),
  keyFile: text('file', 'read an existing recovery key from this file', FILE),
  credentialsFile: text('file', 'file that sets AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', FILE),
}

type SecretFlags = Invocation<Arguments, typeof secretFlags>['flags']

/** An empty field keeps the stored value. */
export interface Secrets {
  readonly recoveryKey: string
  readonly accessKeyId: string
  readonly secretAccessKey: string
}

/** Reads the files that the flags name. A generated key still needs `saveKey`. */
export async function readSecrets({ terminal }: Session, flags: SecretFlags): Promise<Secrets> {
  const { credentialsFile, keyFile } = flags
  const read = (path: string): Promise<string> => readTextIn(terminal.directory, path)

  if (keyFile && flags.saveKey) throw usageError('--save-key and --key-file exclude each other')

  const generated = flags.saveKey ? randomBytes(32).toString('hex') : ''
  const recoveryKey = keyFile ? parseRecoveryKey(await read(keyFile), keyFile) : generated
  if (!credentialsFile) return { recoveryKey, accessKeyId: '', secretAccessKey: '' }
  return { recoveryKey, ...parseS3Credentials(await read(credentialsFile), credentialsFile) }
}

/** Writes a new key durably. An existing file may be the only key to other backups. */
export async function saveKey({ terminal }: Session, path: string, key: string): Promise<void> {
  try {
    await writeFile(resolve(terminal.directory, path), `${key}\n`, {
      flag: 'wx',
      mode: 0o600,
      flush: true,
    })
  } catch (error) {
    const exists = (error as NodeJS.ErrnoException).code === 'EEXIST'
    const cause = exists ? 'it exists; pass --key-file to use the key in it' : errorChain(error)
    throw usageError(`cannot save the recovery key to ${path}: ${cause}`)
  }

  terminal.stderr.write(
    `Saved the recovery key to ${path}. Keep a copy outside the cluster: ` +
      'if the cluster is lost, no backup can be restored without it.\n',
  )
}

/** Stores the secrets in the cluster, which starts a scan. */
export async function sendSecrets(
  session: Session,
  name: string,
  secrets: Secrets,
  dryRun = false,
): Promise<BackupTarget> {
  const client = await session.client()
  const request = { ...secrets, name, dryRun }
  const response = await client.call(BackupTargetServiceService.setBackupTargetSecrets, request)
  return requireResponseField(response.backupTarget, `backup target "${name}"`)
}

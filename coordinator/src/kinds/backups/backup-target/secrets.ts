/** Stores a target's recovery key and credentials. No message repeats them. */
import { isS3Location } from '@keelson/shared/backup-format'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'
import { findTarget } from '../backup/lookup.ts'
import type { BackupSecrets } from '../backup-job/records.ts'
import { beginScan } from './scan.ts'

/** Replaces the given secrets, and checks them against the target. */
export function decideSetSecrets(
  state: StateView,
  command: CommandOf<'SetBackupTargetSecrets'>,
): Decision {
  const { name, stamp } = command
  const target = findTarget(state, name)
  const before = state.table('dataBackupSecret').get(name)
  const secrets: BackupSecrets = {
    recoveryKey: command.recoveryKey.toLowerCase() || (before?.recoveryKey ?? ''),
    accessKeyId: command.accessKeyId || (before?.accessKeyId ?? ''),
    secretAccessKey: command.secretAccessKey || (before?.secretAccessKey ?? ''),
  }
  if (!/^[0-9a-f]{64}$/.test(secrets.recoveryKey)) {
    refuseField('recovery_key', 'must be 64 hexadecimal digits')
  }

  const isS3 = isS3Location(target.spec.location)
  checkCredential('access_key_id', secrets.accessKeyId, isS3)
  checkCredential('secret_access_key', secrets.secretAccessKey, isS3)

  if (target.status.scannedAt !== undefined && secrets.recoveryKey !== before?.recoveryKey) {
    refusePrecondition(
      `backup target "${name}" is encrypted with another recovery key`,
      'a key cannot be replaced: create a target in another location',
    )
  }

  const draft = createDraft(state, stamp)
  draft.put('dataBackupSecret', name, secrets)
  beginScan(draft, target)
  draft.event('Normal', 'BackupTargetUpdated', `backup-target/${name}`, 'its secrets were set')
  return draft.decision({ name })
}

function checkCredential(field: string, value: string, isRequired: boolean): void {
  if (isRequired && value === '') refuseField(field, 'is required for an S3 target')

  if (!/^[ -~]{0,256}$/.test(value)) {
    refuseField(field, 'must be at most 256 printable ASCII characters')
  }
}

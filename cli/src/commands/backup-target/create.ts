/** `keelson backup-target create`: connect an S3 bucket or a directory for backups. */
import {
  BackupTargetServiceService,
  BackupTargetSpec,
  CreateBackupTargetResponse,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, labels, mutationFlags, waitFlags } from '../../verb/index.ts'
import { readSecrets, saveKey, secretFlags, sendSecrets } from './secrets.ts'
import { changedSpec, specFlags } from './spec.ts'
import { printTarget } from './wait.ts'

/** `backup-target create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'connect an S3 bucket or a directory for backups',
  description:
    'Backups are encrypted with a recovery key. Use --save-key for a new target. For disaster ' +
    'recovery, use --key-file: the backups in the target are then imported. A directory ' +
    'must be a share that every node with a pool mounts at that path.',
  args: { name: argument('name of the backup target') },
  flags: {
    ...specFlags,
    ...secretFlags,
    label: labels('labels to set; may be repeated'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'backup-target create nas --location /mnt/backups --save-key nas.key',
    'backup-target create offsite --location https://s3.example.com/backups --credentials-file s3.env --save-key offsite.key',
    'backup-target create nas --location /mnt/backups --key-file nas.key --read-only',
  ],
  async run({ args: { name }, flags, session }) {
    if (!flags.location) {
      throw usageError('--location is required: an S3 URL, or a directory that all nodes share')
    }

    const spec = changedSpec(BackupTargetSpec.fromPartial({}), flags)
    const secrets = await readSecrets(session, flags)
    if (secrets.recoveryKey === '') {
      throw usageError('a recovery key is required: pass --save-key for a new one, or --key-file')
    }

    if (/^https?:/.test(spec.location) && !flags.credentialsFile) {
      throw usageError('an S3 target needs --credentials-file')
    }

    const client = await session.client()
    const { createBackupTarget } = BackupTargetServiceService
    const request = { name, spec, labels: { ...flags.label }, dryRun: true }

    // A refused request must not leave a key file that opens nothing.
    const checked = await client.call(createBackupTarget, request)
    if (checked.backupTarget?.status?.scannedAt) await sendSecrets(session, name, secrets, true)

    if (flags.dryRun) {
      const json = CreateBackupTargetResponse.toJSON(checked)
      return session.print(outcomeView(`backup-target/${name}`, 'would be created', json))
    }

    if (flags.saveKey) await saveKey(session, flags.saveKey, secrets.recoveryKey)

    await client.call(createBackupTarget, { ...request, dryRun: false })
    await printTarget(session, await sendSecrets(session, name, secrets), flags.wait)
  },
})

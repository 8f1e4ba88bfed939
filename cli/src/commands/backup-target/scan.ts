/** `keelson backup-target scan`: check a backup target and import the backups in it. */
import { BackupTargetServiceService } from '@keelson/shared/api'
import { requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, waitFlags } from '../../verb/index.ts'
import { printTarget } from './wait.ts'

/** `backup-target scan`. */
export const scan = defineVerb({
  name: 'scan',
  summary: 'check a backup target and import the backups in it',
  description:
    'Use this to see new backups of another cluster, or after restoring the cluster state.',
  args: { name: argument('name of the backup target', 'backup-target') },
  flags: { ...waitFlags },
  examples: ['backup-target scan offsite'],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(BackupTargetServiceService.scanBackupTarget, { name })
    await printTarget(
      session,
      requireResponseField(response.backupTarget, `backup target "${name}"`),
      flags.wait,
    )
  },
})

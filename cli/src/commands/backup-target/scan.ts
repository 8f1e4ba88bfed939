/** `keelson backup-target scan`: check a backup target and import the backups in it. */
import { BackupTargetServiceService } from '@keelson/shared/api'
import { requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, toggle, waitFlags } from '../../verb/index.ts'
import { printTarget } from './wait.ts'

/** `backup-target scan`. */
export const scan = defineVerb({
  name: 'scan',
  summary: 'check a backup target and import the backups in it',
  description:
    'Marks the backups whose data is missing or corrupt as Damaged, and imports those that the ' +
    'cluster does not list. Every node with a pool checks its access, and about 4 GiB of the ' +
    'data are read. The cluster also scans each target every 6 hours, and reads all of it in 28 days.',
  args: { name: argument('name of the backup target', 'backup-target') },
  flags: {
    readData: toggle('compare the checksums of all data now'),
    ...waitFlags,
  },
  examples: ['backup-target scan offsite', 'backup-target scan nas --read-data --timeout 8h'],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(BackupTargetServiceService.scanBackupTarget, {
      name,
      readData: flags.readData,
    })

    await printTarget(
      session,
      requireResponseField(response.backupTarget, `backup target "${name}"`),
      flags.wait,
    )
  },
})

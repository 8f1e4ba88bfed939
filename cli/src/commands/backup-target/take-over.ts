/** `keelson backup-target take-over`: make this cluster the writer of a backup target. */
import { BackupTargetServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, waitFlags } from '../../verb/index.ts'
import { printTarget } from './wait.ts'

/** `backup-target take-over`. */
export const takeOver = defineVerb({
  name: 'take-over',
  summary: 'make this cluster the one that writes to a backup target',
  description:
    'Only one cluster can create and delete backups in a target. Use this after a disaster ' +
    'recovery. The previous writer can still restore, but its new backups fail. No data is deleted.',
  args: { name: argument('name of the backup target', 'backup-target') },
  flags: { ...waitFlags },
  examples: ['backup-target take-over offsite'],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const request = { name, takeOver: true }
    const response = await client.call(BackupTargetServiceService.scanBackupTarget, request)
    const title = `backup target "${name}"`
    const begun = requireResponseField(response.backupTarget, title)
    const { status } = await printTarget(session, begun, flags.wait)
    if (flags.wait && status?.writeError) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `cannot write to ${title}: ${status.writeError}`,
      )
    }
  },
})

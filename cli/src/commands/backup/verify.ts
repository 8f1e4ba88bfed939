/** `keelson backup verify`: read a backup from its target and compare its checksums. */
import { BackupServiceService, VerifyBackupResponse } from '@keelson/shared/api'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, waitFlags } from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'

/** `backup verify`. */
export const verify = defineVerb({
  name: 'verify',
  summary: 'read a backup from its target and compare its checksums',
  description: 'Reads every layer that a restore would need, and uses no space in a pool.',
  args: { name: argument('name of the backup', 'backup') },
  flags: { ...waitFlags },
  examples: ['backup verify web-monday'],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(BackupServiceService.verifyBackup, { name })
    if (flags.wait) await waitForOperation(session, response.operation)

    const outcome = flags.wait ? 'verified' : `is being verified by ${response.operation}`
    await session.print(
      outcomeView(`backup/${name}`, outcome, VerifyBackupResponse.toJSON(response)),
    )
  },
})

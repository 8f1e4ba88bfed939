/** `keelson backup-target update`: change a backup target's limits or credentials. */
import { BackupTargetServiceService, UpdateBackupTargetResponse } from '@keelson/shared/api'
import { updateIfSameSpec } from '../../noun/index.ts'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, waitFlags } from '../../verb/index.ts'
import { readSecrets, saveKey, secretFlags, sendSecrets } from './secrets.ts'
import { changedSpec, specFlags } from './spec.ts'
import { printTarget } from './wait.ts'

/** `backup-target update`. */
export const update = defineVerb({
  name: 'update',
  summary: "change a backup target's limits or credentials",
  description:
    'Omitted settings are unchanged. The location and the recovery key can change only until ' +
    'the target has been opened successfully.',
  args: { name: argument('name of the backup target', 'backup-target') },
  flags: { ...specFlags, ...secretFlags, ...mutationFlags, ...waitFlags },
  examples: [
    'backup-target update offsite --bandwidth 50MiB --jobs-per-node 1',
    'backup-target update offsite --credentials-file s3.env',
  ],
  async run({ args: { name }, flags, session }) {
    const secrets = await readSecrets(session, flags)
    const hasSecrets = Object.values(secrets).some((value) => value !== '')
    const client = await session.client()
    const { getBackupTarget, updateBackupTarget } = BackupTargetServiceService
    const title = `backup target "${name}"`
    const read = async () =>
      requireResponseField((await client.call(getBackupTarget, { name })).backupTarget, title)

    const before = await read()
    if (hasSecrets) await sendSecrets(session, name, secrets, true)

    const spec = changedSpec(requireResponseField(before.spec, 'spec'), flags)
    const response = await updateIfSameSpec(before, read, (expectedResourceVersion) =>
      client.call(updateBackupTarget, {
        name,
        spec,
        expectedResourceVersion,
        dryRun: flags.dryRun,
      }),
    )
    if (flags.dryRun) {
      const json = UpdateBackupTargetResponse.toJSON(response)
      return session.print(outcomeView(`backup-target/${name}`, 'would be changed', json))
    }

    if (flags.saveKey) await saveKey(session, flags.saveKey, secrets.recoveryKey)

    const target = hasSecrets ? await sendSecrets(session, name, secrets) : response.backupTarget
    await printTarget(session, requireResponseField(target, title), flags.wait)
  },
})

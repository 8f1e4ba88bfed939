/** `keelson backup create`: back up a volume or a whole VM. */
import { BackupServiceService, CreateBackupResponse } from '@keelson/shared/api'
import { localName, scopeOf } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { inTenant, tenantFlag } from '../../noun/index.ts'
import {
  outcomeView,
  requireResponseField,
  rowView,
  timestampedName,
} from '../../resource/index.ts'
import {
  defineVerb,
  labels,
  mutationFlags,
  optionalArgument,
  safeRetryFlags,
  text,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { backupKind } from './kind.ts'
import { waitForBackup } from './wait.ts'

/** `backup create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'back up a volume or a whole VM',
  description:
    'The source stays in use. A VM backup has all disks from one point in time, the spec and ' +
    'the networks. After the first backup, only changed blocks are read on thin LVM, ZFS and ' +
    'file pools with reflinks. To cancel a backup, delete it.',
  args: { name: optionalArgument('name of the backup (default: the source and the UTC time)') },
  flags: {
    volume: text('name', 'volume to back up', { complete: 'volume' }),
    vm: text('name', 'VM to back up', { complete: 'vm' }),
    target: text('name', 'backup target (default: the only writable one)', {
      complete: 'backup-target',
    }),
    full: toggle('read all data, even if an incremental backup is possible'),
    tenant: tenantFlag,
    label: labels('labels to set; may be repeated'),
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['backup create --volume data', 'backup create web-monday --vm web --target offsite'],
  async run({ args, flags, session }) {
    const { dryRun, full, target = '', vm = '', volume = '' } = flags
    if ((vm === '') === (volume === '')) throw usageError('pass either --volume or --vm')

    const name = args.name ?? timestampedName(vm || volume, session.terminal.clock.now())
    const tenant = scopeOf(inTenant(flags.tenant, name)) || undefined
    const client = await session.client()
    const request = {
      name: localName(name),
      target,
      volume: inTenant(tenant, volume),
      virtualMachine: inTenant(tenant, vm),
      full,
      labels: { ...flags.label },
      dryRun,
    }

    const response = await client.callOnce(
      BackupServiceService.createBackup,
      request,
      flags.requestId,
    )
    if (dryRun) {
      const json = CreateBackupResponse.toJSON(response)
      return session.print(outcomeView(`backup/${name}`, 'would be created', json))
    }

    const begun = requireResponseField(response.backup, `backup "${name}"`)
    const backup = flags.wait ? await waitForBackup(session, begun, 'ready') : begun
    const json = CreateBackupResponse.toJSON({ ...response, backup })
    await session.print(rowView(backupKind, backup, json))
  },
})

/** `keelson backup create`: back up a volume, a whole VM or a managed app. */
import { BackupServiceService, CreateBackupResponse } from '@keelson/shared/api'
import { appNamePrefix, localName, scopeOf } from '@keelson/shared/model'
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
import { backupKind, LACKS_DATA } from './kind.ts'
import { waitForBackup } from './wait.ts'

/** `backup create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'back up a volume, a whole VM or a managed app',
  description:
    'The source stays in use. A VM backup has all disks from one point in time, the spec and ' +
    "the networks. An app's backup has its spec and passwords, and for Postgres and Redis its " +
    'data. After the first backup, only changed blocks are read on thin LVM, ZFS and ' +
    'file pools with reflinks. To cancel a backup, delete it.',
  args: { name: optionalArgument('name of the backup (default: the source and the UTC time)') },
  flags: {
    volume: text('name', 'volume to back up', { complete: 'volume' }),
    vm: text('name', 'VM to back up', { complete: 'vm' }),
    app: text('app', 'managed app to back up, such as tenant-shop/Postgres/db'),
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
  examples: [
    'backup create --volume data',
    'backup create web-monday --vm web --target offsite',
    'backup create --app tenant-shop/Postgres/db',
  ],
  async run({ args, flags, session }) {
    const { app, dryRun, full, target = '', vm = '', volume = '' } = flags
    if ([app, vm, volume].filter(Boolean).length !== 1) {
      throw usageError('pass one of --volume, --vm and --app')
    }

    const source = app ? appNamePrefix(app) : vm || volume
    const name = args.name ?? timestampedName(source, session.terminal.clock.now())
    const tenant = scopeOf(inTenant(flags.tenant, name)) || undefined
    const client = await session.client()
    const request = {
      name: localName(name),
      target,
      volume: inTenant(tenant, volume),
      virtualMachine: inTenant(tenant, vm),
      app,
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
    if (begun.status?.lacksData) session.progress.warn(`${app}: ${LACKS_DATA}`)

    const backup = flags.wait ? await waitForBackup(session, begun, 'ready') : begun
    const json = CreateBackupResponse.toJSON({ ...response, backup })
    await session.print(rowView(backupKind, backup, json))
  },
})

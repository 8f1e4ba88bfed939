/** `keelson backup restore`: restore a backup to a new volume, VM or app, or over its VM. */
import {
  BackupServiceService,
  type RestoreBackupRequest,
  RestoreBackupResponse,
  VirtualMachineServiceService,
  VolumeServiceService,
} from '@keelson/shared/api'
import { withRequestId } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { inTenant, runForEachResource, tenantFlag } from '../../noun/index.ts'
import type { View } from '../../output/index.ts'
import { outcomeView } from '../../resource/index.ts'
import {
  choice,
  defineVerb,
  labels,
  mutationFlags,
  optionalArgument,
  type Session,
  safeRetryFlags,
  text,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { waitUntilReady } from '../app/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { copyFlags } from '../volume/index.ts'
import { attachVolume } from './attach.ts'
import { backupsOfMissing } from './missing.ts'
import { restoreInPlace } from './restore-in-place.ts'

/** `backup restore`. */
export const restore = defineVerb({
  name: 'restore',
  summary: 'restore a backup to a new volume, VM or app, or over its VM',
  description:
    'With --in-place, the VM is snapshotted, and then the backup overwrites its disks. ' +
    'Otherwise nothing is overwritten. A VMInstance is restored with its VMDisks, and an app with ' +
    'its passwords. ' +
    'A VM that is restored under its original name gets its UUID and ' +
    'addresses back; under another name it gets new ones, and no traffic from load ' +
    'balancers. Missing overlay networks are created ' +
    'with their routers, security groups and load balancers. For disaster recovery, --all ' +
    'restores the newest backup of every VM, app and volume that does not exist.',
  args: { name: optionalArgument('name of the backup', 'backup') },
  flags: {
    name: text('name', "name of the new volume, VM or app (default: the source's name)"),
    disk: text('name', 'restore only this disk of a VM, or the disk data of an app, to a volume'),
    attach: text('vm', 'add the restored disk or volume to this VM', { complete: 'vm' }),
    inPlace: toggle("overwrite the disks of the backup's VM, after taking a snapshot"),
    restart: toggle('with --in-place, shut a running VM down first and start it afterward'),
    ...safeRetryFlags,
    all: toggle('restore every missing VM, app and volume'),
    includeDeleted: toggle('with --all, also restore sources that were deleted'),
    prefer: choice(
      ['vm', 'volume'],
      "with --all, the backup to use for a VM's disk that has a newer one of its own",
    ),
    start: toggle('start a restored VM, unless it was stopped when it was backed up'),
    class: copyFlags.class,
    pool: text('name', 'pool of the new volumes', { complete: 'pool' }),
    replicas: copyFlags.replicas,
    tenant: tenantFlag,
    label: labels("labels of the new object (default: the source's); may be repeated"),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'backup restore web-monday --start',
    'backup restore web-monday --in-place --restart --dry-run',
    'backup restore web-monday --disk root --name old-root',
    'backup restore web-monday --disk root --name web-old --attach web',
    'backup restore --all --tenant shop --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    if (flags.all === (name !== undefined)) throw usageError('name a backup, or pass --all')

    if (flags.all && (flags.name || flags.disk)) {
      throw usageError('--all excludes --name and --disk')
    }

    if (!flags.all && (flags.includeDeleted || flags.prefer)) {
      throw usageError('--include-deleted and --prefer need --all')
    }

    if (flags.attach && (flags.all || flags.inPlace || !flags.wait)) {
      throw usageError('--attach excludes --all, --in-place and --no-wait')
    }

    if (flags.inPlace) {
      const { class: storageClass, disk, label, pool, replicas, start } = flags
      const forNewVm = [
        flags.name,
        disk,
        start,
        storageClass,
        pool,
        replicas,
        ...Object.keys(label ?? {}),
      ]
      if (name === undefined || forNewVm.some(Boolean)) {
        throw usageError(
          '--in-place excludes --all, and the flags that describe a new volume or VM',
        )
      }

      return withRequestId(flags, session.progress, (requestId) =>
        restoreInPlace(session, inTenant(flags.tenant, name), { ...flags, requestId }),
      )
    }

    if (flags.restart) throw usageError('--restart needs --in-place')
    if (flags.all && flags.requestId) throw usageError('--all excludes --request-id')

    const names =
      name === undefined
        ? await backupsOfMissing(session, flags, flags.tenant)
        : [inTenant(flags.tenant, name)]

    const request = {
      name: flags.name ?? '',
      disk: flags.disk ?? '',
      storageClass: flags.class ?? '',
      pool: flags.pool ?? '',
      replicas: flags.replicas ?? 0,
      start: flags.start,
      labels: { ...flags.label },
      dryRun: flags.dryRun,
      ...(flags.attach && { forVirtualMachine: inTenant(flags.tenant, flags.attach) }),
    }

    await runForEachResource(session, names, (backup) =>
      begin(session, { ...request, backup }, flags),
    )
  },
})

/** Starts one restore. With `wait`, returns the function that waits for it. */
async function begin(
  session: Session,
  request: RestoreBackupRequest,
  { requestId, wait }: { readonly requestId: string | undefined; readonly wait: boolean },
): Promise<View | (() => Promise<View>)> {
  const client = await session.client()
  const begun = await client.callOnce(BackupServiceService.restoreBackup, request, requestId)
  const name = (begun.virtualMachine ?? begun.volume)?.meta?.name ?? ''
  const subject = begun.app
    ? `app/${begun.app}`
    : `${begun.virtualMachine ? 'vm' : 'volume'}/${name}`

  for (const note of begun.notes) session.progress.note(`${subject}: ${note}`)
  const view = (outcome: string, response: RestoreBackupResponse): View =>
    outcomeView(
      subject,
      `${outcome} from backup/${request.backup}`,
      RestoreBackupResponse.toJSON(response),
    )
  if (request.dryRun) return view('would be restored', begun)
  if (!wait) return view('is being restored', begun)

  return async () => {
    const { message } = await waitForOperation(session, begun.operation)
    if (begun.app) {
      await waitUntilReady(session, begun.app)
      return view('restored', begun)
    }

    if (!begun.virtualMachine) {
      const { forVirtualMachine: vm } = request
      if (vm) await attachVolume(session, vm, name)

      const { volume } = await client.call(VolumeServiceService.getVolume, { name })
      return view(vm ? `is a disk of vm/${vm}, restored` : 'restored', { ...begun, volume })
    }

    const { virtualMachine } = await client.call(VirtualMachineServiceService.getVirtualMachine, {
      name,
    })
    if (request.start && !virtualMachine?.status?.node) {
      session.progress.note(`${subject} is stopped: ${message}`)
    }

    return view('restored', { ...begun, virtualMachine })
  }
}

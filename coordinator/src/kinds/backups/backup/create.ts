/** Starts a backup: records the source and takes its snapshots. `upload.ts` continues. */

import { repositoryName } from '@keelson/shared/backup-format'
import {
  backupOrder,
  backupSnapshotName,
  checkLabels,
  checkScopedName,
  formatSize,
  isWithin,
  type Replica,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import { createDraft, createSelection, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { derivedUid } from '../../common/compose.ts'
import { findVm, findVolume, newMeta, requireUnusedName } from '../../common/lookup.ts'
import { refuseInvalid, refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { mayUseDisks } from '../../common/vm-holds.ts'
import { refuseImageCacheName } from '../../storage/image-copy/index.ts'
import {
  needsCoordination,
  snapshotSourceReplicas,
  takeSnapshots,
} from '../../storage/snapshot/snapshot.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { snapshotVmDisks, writableDisks } from '../../vms/vm-snapshot/disks.ts'
import { chooseNode } from '../backup-job/jobs.ts'
import type { BackupRecord, DiskUpload } from '../backup-job/records.ts'
import { findApp, volumesToSave } from './app-source.ts'
import { cannotSuspend, chooseReplica, copiesInFull, snapshotLabels } from './base.ts'
import {
  findTarget,
  isInProgress,
  isSameRepository,
  putBackup,
  requireWritable,
  subjectOf,
} from './lookup.ts'
import { requireBackupQuota } from './quota.ts'
import { describeSource } from './source.ts'

/** A restore creates the VM, its volumes and its networks in one transaction. */
const MAX_DISKS = 16
const MAX_SOURCE_BYTES = 512 * 1024

const backupsInProgress = createSelection(isInProgress)

interface TakenDisk extends DiskUpload {
  readonly node: string
}

/** Starts a backup. */
export function decideCreateBackup(state: StateView, command: CommandOf<'CreateBackup'>): Decision {
  const { full, name, stamp, virtualMachine, volume } = command
  checkScopedName('backup', name)

  if ([volume, virtualMachine, command.app].filter(Boolean).length !== 1) {
    refuseInvalid('set one of volume, virtual_machine and app')
  }

  refuseImageCacheName(volume)

  requireUnusedName(
    'backup',
    state.table('dataBackup').get(name),
    stamp,
    'choose another name, or omit it to get one with the time',
  )

  const draft = createDraft(state, stamp)
  const target = command.target || defaultTarget(state)
  const app = command.app ? findApp(state, command.app) : undefined
  const vm = virtualMachine ? withOwnDisks(state, findVm(state, virtualMachine)) : undefined
  const volumes = app
    ? volumesToSave(state, app)
    : (vm?.spec.disks.map(volumeOf) ?? [volume]).map((one) => findVolume(state, one))

  const spec = { target, volume, virtualMachine, full, ...(app && { app: app.meta.name }) }
  const source = describeSource(state, volumes, vm, app)
  const message = 'taking snapshots'
  const backup: BackupRecord = {
    meta: newMeta(name, checkLabels(command.labels), stamp, source),
    spec,
    status: {
      phase: 'Pending',
      message,
      sourceUid: source.uid,
      disks: [],
      damaged: false,
      ...(source.app?.lacksData && { lacksData: true }),
      ...orderAfterOthers(draft, source.tenant),
    },
    repository: repositoryName(vm ? 'vm' : 'volume', source.uid),
    source,
    uploads: [],
    hasData: false,
    ...(app && volumes.length === 0 && { hasNoDisks: true }),
    ...(command.ignoresQuota && { ignoresQuota: true }),
  }

  checkBackup(state, backup, volumes.length)

  const taken = vm
    ? snapshotVm(draft, backup, vm)
    : volumes.map((one) => snapshotVolume(draft, backup, one))

  const disks = volumes.map((one, index) => ({
    name: vm?.spec.disks[index]?.name ?? 'data',
    volume: one.meta.name,
    sizeBytes: one.spec.sizeBytes,
    node: taken[index]!.node,
    layers: 0,
    layerBytes: 0,
  }))

  putBackup(draft, { ...backup, uploads: taken.map(({ node: _, ...upload }) => upload) }, { disks })

  const operation = startOperation(draft, 'BackupCreate', subjectOf(backup), message)
  draft.event('Normal', 'BackupStarted', subjectOf(backup), `${nameSource(backup)} to ${target}`)
  return draft.decision({ name, operation })
}

/** After the clock was set back, the date of a new backup does not show that it is the newest. */
function orderAfterOthers({ stamp, state }: Draft, tenant: string): { orderedAt?: number } {
  let last = 0
  for (const other of state.table('dataBackup').values()) {
    if ((other.meta.tenant ?? '') === tenant) last = Math.max(last, backupOrder(other))
  }

  return last > stamp.now ? { orderedAt: last + 1 } : {}
}

/** A volume that another owner shares read-only is that owner's to back up. */
function withOwnDisks(state: StateView, vm: VirtualMachine): VirtualMachine {
  const disks = vm.spec.disks.filter((disk) => {
    const { tenant = '' } = findVolume(state, volumeOf(disk)).meta
    return !disk.readOnly || isWithin(tenant, vm.meta.tenant ?? '')
  })

  return { ...vm, spec: { ...vm.spec, disks } }
}

function nameSource({ spec }: BackupRecord): string {
  if (spec.app) return `app "${spec.app}"`
  return spec.volume === '' ? `VM "${spec.virtualMachine}"` : `volume "${spec.volume}"`
}

function defaultTarget(state: StateView): string {
  const names = [...state.table('dataBackupTarget').values()]
    .filter(({ spec }) => !spec.readOnly)
    .map(({ meta }) => meta.name)
  if (names.length > 1) refuseInvalid(`target: choose one of ${names.sort().join(', ')}`)
  return (
    names[0] ??
    refusePrecondition(
      'the cluster has no writable backup target',
      'an administrator can add one: keelson backup-target create NAME --save-key FILE',
    )
  )
}

function checkBackup(state: StateView, backup: BackupRecord, diskCount: number): void {
  const target = findTarget(state, backup.spec.target)
  const { name } = target.meta
  requireWritable(target)
  requireBackupQuota(state, backup)

  // The first scan proves the key. A later one that failed must not stop all backups.
  if (target.status.scannedAt === undefined) {
    refusePrecondition(
      `backup target "${name}" is ${target.status.phase}`,
      `keelson backup-target show ${name}`,
    )
  }

  if (diskCount === 0 && !chooseNode(state, name)) {
    refusePrecondition('no online node can write to a backup target', 'install restic on one')
  }

  if (diskCount > MAX_DISKS) {
    refusePrecondition(
      `${nameSource(backup)} has ${diskCount} disks, and the limit for a backup is ${MAX_DISKS}`,
      'back up its volumes instead',
    )
  }

  if (JSON.stringify(backup.source).length > MAX_SOURCE_BYTES) {
    refusePrecondition(
      `the specs of ${nameSource(backup)} and its networks exceed ${formatSize(MAX_SOURCE_BYTES)}`,
      'back up its volumes instead',
    )
  }

  const running = backupsInProgress(state.table('dataBackup'))
  const other = running.find((one) => isSameRepository(one, backup))
  if (other) {
    refuseOccupied(
      `${nameSource(backup)} is already being backed up to "${name}"`,
      `wait for backup "${other.meta.name}", or delete it`,
    )
  }
}

function snapshotVolume(draft: Draft, backup: BackupRecord, volume: Volume): TakenDisk {
  const replica = chooseReplica(draft.state, volume, backup)
  const sources = snapshotSourceReplicas(draft.state, volume, replica)
  const uid = derivedUid(backup.meta.uid, volume.meta.uid)
  const wanted = { name: backupSnapshotName(uid), uid, volume, sources }
  const operation = takeSnapshots(
    draft,
    [wanted],
    snapshotLabels(backup),
    needsCoordination([wanted]),
  )

  return { snapshot: wanted.name, snapshotOperation: operation, node: replica.node }
}

function snapshotVm(draft: Draft, backup: BackupRecord, vm: VirtualMachine): readonly TakenDisk[] {
  const written = writableDisks(vm.spec).map((disk) => findVolume(draft.state, volumeOf(disk)))
  const degraded = written.length > 1 && written.find(cannotSuspend)
  if (degraded) {
    refusePrecondition(
      `cannot snapshot the disks of ${nameSource(backup)} together: volume "${degraded.meta.name}" is degraded`,
      'wait for its replicas, stop the VM, or back up its volumes one by one',
    )
  }

  const labels = snapshotLabels(backup)
  const readerOf = (volume: Volume): Replica => chooseReplica(draft.state, volume, backup)
  const suspendsWrites = written.length > 1 && mayUseDisks(draft.state, vm)
  const copying =
    suspendsWrites && written.map(readerOf).find((one) => copiesInFull(draft.state, one))
  if (copying) refuseFullCopies(vm, copying)

  const group = snapshotVmDisks(draft, vm, (_, uid) => backupSnapshotName(uid), labels, readerOf)
  return vm.spec.disks.map((disk) => {
    const volume = findVolume(draft.state, volumeOf(disk))
    const snapshot = group.disks.find(({ name }) => name === disk.name)?.snapshot
    // The group leaves out read-only disks, but a new cluster needs them too.
    if (!snapshot) return snapshotVolume(draft, backup, volume)

    const { node } = readerOf(volume)
    return { snapshot, snapshotOperation: group.operation, node }
  })
}

/** The remedies are in the message, because a schedule records no details. */
function refuseFullCopies({ meta, spec }: VirtualMachine, { node, pool }: Replica): never {
  const disks = writableDisks(spec).map(({ name }) => name)
  refusePrecondition(
    `cannot back up the ${disks.length} disks (${disks.join(', ')}) of running VM "${meta.name}" from one point in time: ` +
      `pool ${node}/${pool} takes snapshots as full copies, and writes cannot be suspended that long; ` +
      'stop the VM, back up its volumes one by one, or move them to thin LVM, ZFS, XFS or Btrfs',
  )
}

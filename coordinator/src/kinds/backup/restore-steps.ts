/**
 * The steps of a restore: attach each new volume, write it, detach it, and release all together.
 * If the operation ends in any other way, the new objects are deleted: they hold partial data.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { isRestoring, type Operation, RESTORING, type Volume } from '@keelson/shared/model'
import { elsewhere, endOperation, type OperationType } from '../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import { INTERRUPTED } from '../backup-job/interrupted.ts'
import {
  endJobs,
  failureOf,
  jobsOf,
  nodeFailure,
  progressOf,
  recordProgress,
  repositoryOf,
  startJob,
} from '../backup-job/jobs.ts'
import type { BackupRecord, RestoredVolume, RestoreRecord } from '../backup-job/records.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { include } from '../common/compose.ts'
import { isOnline } from '../common/lookup.ts'
import { isUsedOn } from '../replica/silent-host.ts'
import { putVolume, withStatus } from '../replica/volume.ts'
import { holdToQuotas } from '../tenant/quota.ts'
import { decideUpdateVirtualMachine } from '../vm/change.ts'
import { decideDeleteVirtualMachine } from '../vm/delete.ts'
import { decideAttachVolume, detachFrom } from '../volume/attach.ts'
import { markDeleting } from '../volume/volume.ts'
import { putBackup } from './lookup.ts'
import { isPruning } from './prune.ts'
import { recordDamage } from './verify.ts'

/** The backup controller takes the steps, and cleans up after a cancellation. */
export const backupRestore: OperationType<RestoreRecord, 'Running'> = {
  kind: 'BackupRestore',
  find: (draft, { meta }) => draft.get('dataBackupRestore', meta.name),
  put: (draft, restore) => draft.put('dataBackupRestore', restore.operation, restore),
  stageOf: () => 'Running',
  stages: {
    Running: { Succeeded: elsewhere, Failed: elsewhere, Cancelled: (_, restore) => [restore] },
  },
}

/** Takes the next step of a restore. Writes nothing if none is due. */
export function decideAdvanceRestore(
  state: StateView,
  { name, stamp }: CommandOf<'AdvanceRestore'>,
): Decision {
  const draft = createDraft(state, stamp)
  const restore = state.table('dataBackupRestore').get(name)
  const operation = state.operations.get(name)
  if (restore?.isInterrupted) abandon(draft, restore, operation)
  else if (restore && operation?.phase === 'Running') advance(draft, restore, operation)
  else if (restore) undo(draft, restore)
  return draft.decision({ name })
}

/** Undefined once the volume is being deleted. */
function volumeOf(draft: Draft, { name, uid }: RestoredVolume): Volume | undefined {
  const volume = draft.get('volume', name)
  const isAlive = volume?.meta.uid === uid && volume.meta.deletionRequestedAt === undefined
  return isAlive && isRestoring(volume) ? volume : undefined
}

function advance(draft: Draft, restore: RestoreRecord, operation: Operation): void {
  const { state } = draft
  const backup = state.table('dataBackup').get(restore.backup)!
  const jobs = jobsOf(state, restore.operation)
  const failure =
    restore.volumes.map((one) => volumeFailure(draft, one)).find(Boolean) ?? failureOf(draft, jobs)
  if (failure) {
    recordDamage(draft, backup, jobs)
    endOperation(draft, operation, 'Failed', failure)
    return undo(draft, restore)
  }
  if (jobs.filter(({ phase }) => phase === 'Ready').length === restore.volumes.length) {
    const areOnline = restore.volumes.every(({ node }) => isOnline(state, node))
    if (areOnline && detachAll(draft, restore)) finish(draft, restore, backup, operation)
    return
  }
  const delay = restore.volumes.map((one) => startWrite(draft, restore, backup, one)).find(Boolean)
  const progress = progressOf(state, 'restoring', jobs)
  recordProgress(draft, restore.operation, { ...progress, message: delay ?? progress.message })
}

function volumeFailure(draft: Draft, restored: RestoredVolume): string | undefined {
  const { name, node } = restored
  const volume = volumeOf(draft, restored)
  if (!volume) return `volume "${name}" was deleted`
  const replica = volume.status.replicas.find((one) => one.node === node)
  if (!replica || replica.phase === 'Deleting')
    return `volume "${name}" lost its replica on ${node}`
  return nodeFailure(draft, node)
}

/** Starts the volume's job if it has none. Returns what it still waits for. */
function startWrite(
  draft: Draft,
  restore: RestoreRecord,
  backup: BackupRecord,
  { disk, name, node, uid }: RestoredVolume,
): string | undefined {
  const { stamp, state } = draft
  const id = `${restore.operation}/${disk}`
  if (draft.get('dataBackupJob', id)) return undefined
  if (isPruning(state, backup)) return 'waiting for the deletion of another backup'
  const unready = state.volumes.get(name)!.status.replicas.find(({ phase }) => phase !== 'Ready')
  if (unready)
    return `waiting for volume "${name}" on ${unready.node}: ${unready.message || unready.phase}`
  const attach = { stamp, volume: name, node, sharedMs: 0, force: false }
  const refusal = refusalOf(draft, (trial) =>
    decideAttachVolume(trial, { type: 'AttachVolume', ...attach }),
  )
  if (refusal) return refusal
  const repository = repositoryOf(state, backup)
  const job = { id, node, target: backup.spec.target }
  startJob(draft, job, {
    type: 'Restore',
    repository,
    backup: backup.meta.uid,
    disk,
    volumeUid: uid,
  })
  return undefined
}

function refusalOf(draft: Draft, decide: (state: StateView) => Decision): string | undefined {
  try {
    include(draft, decide)
    return undefined
  } catch (error) {
    if (error instanceof KeelsonError) return error.message
    throw error
  }
}

/** Returns whether the writing nodes have closed all volumes. */
function detachAll(draft: Draft, { volumes }: RestoreRecord): boolean {
  let areClosed = true
  for (const restored of volumes) {
    const volume = volumeOf(draft, restored)
    if (!volume || !isOnline(draft.state, restored.node)) continue
    if (isUsedOn(volume, restored.node)) areClosed = false
    detachFrom(draft, restored.name, restored.node)
  }
  return areClosed
}

function finish(
  draft: Draft,
  restore: RestoreRecord,
  backup: BackupRecord,
  operation: Operation,
): void {
  release(draft, restore)
  // One good disk says nothing about the others.
  if (restore.volumes.length === backup.status.disks.length)
    putBackup(draft, backup, { restoredAt: draft.stamp.now, damaged: false, message: '' })
  const refusal = startVm(draft, restore)
  const stopped = refusal ? `, but the VM cannot start: ${refusal}` : ''
  endOperation(draft, operation, 'Succeeded', `restored backup "${restore.backup}"${stopped}`)
}

function release(draft: Draft, restore: RestoreRecord): void {
  for (const volume of restore.volumes.flatMap((one) => volumeOf(draft, one) ?? [])) {
    const conditions = volume.status.conditions.filter(({ type }) => type !== RESTORING)
    putVolume(draft, withStatus(volume, { conditions }))
  }
  endJobs(draft, restore.operation)
  draft.remove('dataBackupRestore', restore.operation)
}

/** The volumes may be complete and in use by now, so they are neither written nor deleted. */
function abandon(draft: Draft, restore: RestoreRecord, operation: Operation | undefined): void {
  release(draft, restore)
  const message = `${INTERRUPTED}; unless it had completed, delete its volumes and restore again`
  if (operation?.phase === 'Running') endOperation(draft, operation, 'Failed', message)
}

function startVm(draft: Draft, { vm }: RestoreRecord): string | undefined {
  if (!vm || vm.runPolicy === 'Halted') return undefined
  return refusalOf(draft, (state) => {
    const decision = decideUpdateVirtualMachine(state, {
      type: 'UpdateVirtualMachine',
      stamp: draft.stamp,
      name: vm.name,
      runPolicy: vm.runPolicy,
      setLabels: {},
      removeLabels: [],
      expectedResourceVersion: 0,
    })
    holdToQuotas(state, decision.writes)
    return decision
  })
}

function undo(draft: Draft, restore: RestoreRecord): void {
  const { stamp } = draft
  endJobs(draft, restore.operation)
  if (!detachAll(draft, restore)) return
  const { vm } = restore
  const volumes = restore.volumes.flatMap((one) => volumeOf(draft, one) ?? [])
  // A later restore can reuse the VM's name and UID, but not these volumes.
  const isOwn =
    vm && volumes.some(({ meta }) => draft.state.hosts.machinesOf(meta.name).has(vm.name))
  if (isOwn) {
    const deletion = { stamp, name: vm.name, keepVolumes: true, force: true }
    include(draft, (state) =>
      decideDeleteVirtualMachine(state, { type: 'DeleteVirtualMachine', ...deletion }),
    )
  }
  for (const volume of volumes) markDeleting(draft, volume)
  draft.remove('dataBackupRestore', restore.operation)
}

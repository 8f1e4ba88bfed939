/**
 * The steps of a restore: attach each new volume, write it, detach it, and release all together.
 * If the operation ends in any other way, the new objects are deleted: they hold partial data.
 * Existing volumes stay marked as partly restored until a rollback returns them to a snapshot.
 */

import { contentUidOf, isRestoring, RESTORING, type Volume } from '@keelson/shared/model'
import {
  type Claim,
  type OperationType,
  recordProgress,
  type StepResult,
  type Wait,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { isOnline } from '../../common/lookup.ts'
import { withoutPartialRestore, withPartialRestore } from '../../common/partial-restore.ts'
import { refusalOf } from '../../common/refuse.ts'
import { readsAsZeros } from '../../common/zeroing.ts'
import { withStatus } from '../../storage/replica/status.ts'
import { isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { putVolume, volumeClaim } from '../../storage/replica/volume-record.ts'
import { replicaWaits } from '../../storage/replica/waits.ts'
import { decideAttachVolume, detachFrom } from '../../storage/volume/attach.ts'
import { releaseVolume } from '../../storage/volume/deferred-detach.ts'
import { markDeleting } from '../../storage/volume/volume.ts'
import { decideDeleteVirtualMachine } from '../../vms/vm/delete.ts'
import { withVmAtRest } from '../../vms/vm/interruption.ts'
import { INTERRUPTED } from '../backup-job/interrupted.ts'
import {
  endJobs,
  JOB_NODE_TIMEOUT_MS,
  jobError,
  jobsOf,
  jobWaits,
  progressOf,
  REPOSITORY_WAIT,
  repositoryOf,
  startJob,
} from '../backup-job/jobs.ts'
import type { BackupRecord, RestoredVolume, RestoreRecord } from '../backup-job/records.ts'
import { recordDamage } from './damage.ts'
import { putBackup, targetClaim } from './lookup.ts'
import { isPruning } from './prune.ts'
import { appFailure, mayHaveApp, setClaim } from './restore-app.ts'
import { releaseStart, startRestoredVm } from './restore-start.ts'

const APP_MAY_EXIST = 'cancelled; the app may have been created, and its volume is kept'

/** The state machine of a restore. `decideCleanUpRestore` undoes one that did not succeed. */
export const backupRestore: OperationType<RestoreRecord, 'Running'> = {
  kind: 'BackupRestore',
  find: (draft, { meta }) => draft.get('dataBackupRestore', meta.name),
  put: (draft, restore) => draft.put('dataBackupRestore', restore.operation, restore),
  stageOf: () => 'Running',
  stages: {
    Running: {
      Failed: failOnError,
      Succeeded: finishWhenWritten,
      Cancelled: (_, restore) => (mayHaveApp(restore) ? [restore, APP_MAY_EXIST] : [restore]),
    },
  },
  claims,
  awaitingCleanup: endedRestores,
  waitingFor,
  onNodeLost: {
    Running(_, restore, { cause, message, node }) {
      const isPeer = restore.volumes.every((one) => one.node !== node)
      return isPeer && cause === 'deleted'
        ? { action: 'continue', record: restore }
        : { action: 'fail', record: restore, message }
    },
  },
  nodeTimeoutMs: () => JOB_NODE_TIMEOUT_MS,
  advance: startWrites,
}

/** The volumes stay claimed after a failure, because they hold partial data. */
function claims(restore: RestoreRecord, state: StateView): readonly Claim[] {
  const volumes = restore.volumes
    .flatMap(({ name }) => state.volumes.get(name) ?? [])
    .filter(isRestoring)
    .map((volume) => volumeClaim(volume, 'restoring', 'it is being restored from a backup'))

  const backup = state.table('dataBackup').get(restore.backup)
  if (!backup || state.operations.get(restore.operation)?.phase !== 'Running') return volumes

  const description = 'it is being restored'
  return [
    ...volumes,
    targetClaim(backup),
    { subject: `backup/${restore.backup}`, activity: 'reading', description },
  ]
}

/** A job starts when all replicas are Ready. From then on, only the writing node matters. */
function waitingFor(state: StateView, { app, operation, volumes }: RestoreRecord): readonly Wait[] {
  if (app?.isDue) return [{ reason: 'the Kubernetes layer to create the app' }]

  return volumes.flatMap(({ disk, name, node }) => {
    const job = state.table('dataBackupJob').get(`${operation}/${disk}`)
    const volume = state.volumes.get(name)
    if (!job) return [...(volume ? replicaWaits(state, volume) : []), REPOSITORY_WAIT]
    if (job.phase !== 'Ready') return jobWaits([job])

    const isClosed = volume && isOnline(state, node) && !isUsedOn(volume, node)
    return isClosed ? [] : { reason: `${node} to close volume "${name}"`, node }
  })
}

/** The operations of failed and cancelled restores whose volumes still exist. */
export function endedRestores(state: StateView): readonly string[] {
  return state
    .table('dataBackupRestore')
    .sortedIds()
    .filter((name) => state.operations.get(name)?.phase !== 'Running')
}

/** Deletes what a failed or cancelled restore has created, once its nodes have closed it. */
export function decideCleanUpRestore(
  state: StateView,
  { name, stamp }: CommandOf<'CleanUpRestore'>,
): Decision {
  const draft = createDraft(state, stamp)
  const restore = state.table('dataBackupRestore').get(name)
  if (!restore || state.operations.get(name)?.phase === 'Running') return draft.decision({ name })
  if (restore.isInterrupted || mayHaveApp(restore)) release(draft, restore)
  else undo(draft, restore)
  return draft.decision({ name })
}

/** Undefined once the volume is being deleted. */
function volumeOf(draft: Draft, { name, uid }: RestoredVolume): Volume | undefined {
  const volume = draft.get('volume', name)
  const isAlive = volume?.meta.uid === uid && volume.meta.deletionRequestedAt === undefined
  return isAlive && isRestoring(volume) ? volume : undefined
}

function failOnError(draft: Draft, restore: RestoreRecord): StepResult<RestoreRecord> {
  if (restore.isInterrupted) {
    // The volumes may be complete and in use by now, so they are neither written nor deleted.
    release(draft, restore)
    const advice = '; unless it had completed, delete its volumes and restore again'
    return [restore, restore.overwrites ? INTERRUPTED : INTERRUPTED + advice]
  }

  // Its volume is complete, so only the layer's report matters now.
  if (restore.app?.isDue) {
    const refusal = appFailure(restore)
    return refusal ? [restore, refusal] : undefined
  }

  const jobs = jobsOf(draft.state, restore.operation)
  const failure =
    restore.volumes.map((one) => volumeFailure(draft, one)).find(Boolean) ?? jobError(jobs)
  if (!failure) return undefined

  recordDamage(draft, draft.get('dataBackup', restore.backup)!, jobs)
  return [restore, failure]
}

function startWrites(draft: Draft, restore: RestoreRecord): void {
  const { app, operation } = restore
  if (app && (app.isDue || isWritten(draft, restore))) {
    if (!app.isDue) {
      draft.put('dataBackupRestore', operation, { ...restore, app: { ...app, isDue: true } })
    }

    const message = ['creating the app', app.result?.message].filter(Boolean).join(': ')
    return recordProgress(draft, operation, { message, progressPercent: 99 })
  }

  const backup = draft.get('dataBackup', restore.backup)!
  const delay = restore.volumes.map((one) => startWrite(draft, restore, backup, one)).find(Boolean)
  const progress = progressOf(draft.state, 'restoring', jobsOf(draft.state, restore.operation))
  recordProgress(draft, restore.operation, { ...progress, message: delay ?? progress.message })
}

function volumeFailure(draft: Draft, restored: RestoredVolume): string | undefined {
  const { name, node } = restored
  const volume = volumeOf(draft, restored)
  if (!volume) return `volume "${name}" was deleted`

  const replica = volume.status.replicas.find((one) => one.node === node)
  if (!replica || replica.phase === 'Deleting') {
    return `volume "${name}" lost its replica on ${node}`
  }

  return undefined
}

/** Starts the volume's job if it has none. Returns what it still waits for. */
function startWrite(
  draft: Draft,
  restore: RestoreRecord,
  backup: BackupRecord,
  { disk, name, node }: RestoredVolume,
): string | undefined {
  const { stamp, state } = draft
  const id = `${restore.operation}/${disk}`
  if (draft.get('dataBackupJob', id)) return undefined
  if (isPruning(state, backup)) return 'waiting for the deletion of another backup'

  const { overwrites } = restore
  const volume = state.volumes.get(name)!
  const unready = volume.status.replicas.find(
    ({ phase }) => phase !== 'Ready' && phase !== 'Deleting',
  )
  if (unready) {
    return `waiting for volume "${name}" on ${unready.node}: ${unready.message || unready.phase}`
  }

  const attach = { stamp, volume: name, node, sharedMs: 0, force: false }
  const refusal = refusalOf(() =>
    includeDecision(draft, (trial) =>
      decideAttachVolume(overwrites ? withVmAtRest(trial, overwrites) : trial, {
        type: 'AttachVolume',
        ...attach,
      }),
    ),
  )
  if (refusal) return refusal
  if (overwrites) markOverwritten(draft, name, overwrites)

  const repository = repositoryOf(state, backup)
  const job = { id, node, target: backup.spec.target }
  startJob(draft, job, {
    type: 'Restore',
    repository,
    backup: backup.meta.uid,
    disk,
    // A rollback changes this UID, so a job that outlives its restore cannot write again.
    volumeUid: contentUidOf(volume),
    isZeroed: !overwrites && readsAsZeros(state, volume),
    erasesFirst: overwrites ? true : undefined,
  })

  return undefined
}

/** Runs in the transaction that starts the write, so that no failure can leave it unmarked. */
function markOverwritten(draft: Draft, volume: string, vm: string): void {
  const snapshot = draft.get('virtualMachine', vm)?.status.rollback?.snapshot ?? ''
  putVolume(draft, withPartialRestore(draft.get('volume', volume)!, snapshot, draft.stamp.now))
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

/** Detaches the volumes once all are written, and returns whether their nodes have closed them. */
function isWritten(draft: Draft, restore: RestoreRecord): boolean {
  const { state } = draft
  const written = jobsOf(state, restore.operation).filter(({ phase }) => phase === 'Ready')
  const areOnline = restore.volumes.every(({ node }) => isOnline(state, node))
  return written.length === restore.volumes.length && areOnline && detachAll(draft, restore)
}

function finishWhenWritten(draft: Draft, restore: RestoreRecord): StepResult<RestoreRecord> {
  const { app } = restore
  const isComplete = app
    ? app.result?.isWaiting === false && !appFailure(restore)
    : isWritten(draft, restore)
  if (!isComplete) return undefined

  const backup = draft.get('dataBackup', restore.backup)!
  release(draft, restore)

  // One good disk says nothing about the others.
  if (restore.volumes.length === backup.status.disks.length) {
    putBackup(draft, backup, { restoredAt: draft.stamp.now, damaged: false, message: '' })
  }

  const refusal = startRestoredVm(draft, restore)
  const stopped = refusal ? `, but the VM cannot start: ${refusal}` : ''
  return [restore, `restored backup "${restore.backup}"${stopped}`]
}

function release(draft: Draft, restore: RestoreRecord, { hasFailed = false } = {}): void {
  for (const volume of restore.volumes.flatMap((one) => volumeOf(draft, one) ?? [])) {
    const conditions = volume.status.conditions.filter(({ type }) => type !== RESTORING)
    const released = withStatus(volume, { conditions })
    putVolume(draft, hasFailed ? released : withoutPartialRestore(released))
  }

  const { claim, claimUid = '' } = restore.app?.result ?? {}
  setClaim(draft, restore, claim ? { name: claim, uid: claimUid } : undefined)

  releaseStart(draft, restore)
  endJobs(draft, restore.operation)
  draft.remove('dataBackupRestore', restore.operation)
}

function undo(draft: Draft, restore: RestoreRecord): void {
  const { stamp } = draft
  endJobs(draft, restore.operation)
  releaseStart(draft, restore)
  if (!detachAll(draft, restore)) return

  if (restore.overwrites) {
    // An offline node gives the volume up when it returns.
    for (const one of restore.volumes.filter((restored) => volumeOf(draft, restored))) {
      releaseVolume(draft, one.name, one.node, 'DiskRemoved')
    }

    return release(draft, restore, { hasFailed: true })
  }

  const { vm } = restore
  const volumes = restore.volumes.flatMap((one) => volumeOf(draft, one) ?? [])

  // A later restore can reuse the VM's name and UID, but not these volumes.
  const isOwn =
    vm && volumes.some(({ meta }) => draft.state.nodeIndex.vmsOf(meta.name).has(vm.name))
  if (isOwn) {
    const deletion = { stamp, name: vm.name, keepVolumes: true, force: true }
    includeDecision(draft, (state) =>
      decideDeleteVirtualMachine(state, { type: 'DeleteVirtualMachine', ...deletion }),
    )
  }

  for (const volume of volumes) markDeleting(draft, volume)
  draft.remove('dataBackupRestore', restore.operation)
}

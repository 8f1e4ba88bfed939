/** Controller that uploads scheduled backups of the cluster state to their backup targets. */

import { isS3Location } from '@keelson/shared/backup-format'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { Schedule } from '@keelson/shared/model'
import {
  awaitsClusterBackup,
  type CommandFields,
  imageFiles,
  kubernetesVoters,
  requireFound,
  stateRelayJob,
} from '../kinds/index.ts'
import {
  type ClusterBackupJob,
  storedImages,
  uploadClusterBackup,
  uploadKubernetesBackup,
} from '../store/cluster-backups/index.ts'
import type { Store } from '../store/index.ts'
import type { UploadStore } from '../store/uploads/index.ts'
import type { ScheduleDeps } from './schedules.ts'
import { setStateRelay, withStateRelay } from './state-relay.ts'

/** What the controller needs. */
export interface ClusterBackupDeps extends ScheduleDeps {
  readonly store: Store
  readonly uploads?: UploadStore | undefined
}

/** Written by `keelson-kubernetes-backup.service` on each control plane node. */
const KUBERNETES_SNAPSHOT = '/var/backups/keelson-kubernetes/newest.snapshot'

type Result = CommandFields<'ReportClusterBackup'>['result']

/** One pass. Uploads run one at a time, because pruning locks their common repository. */
export async function backUpCluster(deps: ClusterBackupDeps, signal: AbortSignal): Promise<void> {
  const { admission, pipeline } = deps
  const schedule = [...pipeline.state.table('schedule').values()].find(awaitsClusterBackup)
  if (!schedule) {
    // This also ends the job of an earlier leader, or of a schedule that has been deleted.
    if (stateRelayJob(pipeline.state)) await setStateRelay(deps, '')
    return
  }

  await pipeline.settled()

  const result = await upload(deps, schedule, signal).catch((error) => ({
    error: errorChain(error),
  }))
  // The next leader repeats an interrupted upload.
  if (signal.aborted) return

  const fields = { name: schedule.meta.name, scheduleUid: schedule.meta.uid, result }
  await pipeline.submit(
    admission.plain('ReportClusterBackup', 'controller/cluster-backups', fields),
  )
}

async function upload(
  deps: ClusterBackupDeps,
  { meta, spec, status }: Schedule,
  signal: AbortSignal,
): Promise<Result> {
  const { clock, pipeline, store, uploads } = deps
  const { state } = pipeline
  const name = spec.target
  const target = requireFound(state.table('dataBackupTarget').get(name), 'backup target', name)
  const secret = state.table('dataBackupSecret').get(name)
  const phase = target.spec.readOnly ? 'read-only' : target.status.phase
  if (!secret || target.spec.readOnly || target.status.scannedAt === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `backup target "${name}" is ${phase}`)
  }

  const { accessKeyId, recoveryKey, secretAccessKey } = secret
  const job = {
    store,
    clock,
    signal,
    target: { ...target.spec, accessKeyId, secretAccessKey },
    recoveryKey,
    retention: spec,
    images: uploads ? await storedImages(uploads, imageFiles(state)) : [],
    cluster: state.cluster.get('info')!.clusterId,
    schedule: meta.name,
    runStartedAt: status.currentRun!.startedAt,
  }

  const isWanted = (): boolean => state.table('schedule').get(meta.name)?.meta.uid === meta.uid
  const snapshot = kubernetesVoters(state).length > 0 ? KUBERNETES_SNAPSHOT : undefined
  return isS3Location(target.spec.location)
    ? uploadStates(job, snapshot)
    : withStateRelay(deps, name, { isWanted, signal }, (relay, relayed) =>
        uploadStates({ ...job, target: { ...job.target, relay }, signal: relayed }, snapshot),
      )
}

/** Stores the cluster state, which counts even if Kubernetes' `snapshot` then fails. */
export async function uploadStates(
  job: ClusterBackupJob,
  snapshot: string | undefined,
): Promise<Result> {
  const { createdAt, revision } = await uploadClusterBackup(job)
  try {
    if (snapshot) await uploadKubernetesBackup(job, snapshot)
    return { createdAt, revision }
  } catch (cause) {
    const error = `the cluster state is stored, but not that of Kubernetes: ${errorChain(cause)}; see keelson-kubernetes-backup.service on the leader`
    return { createdAt, revision, error }
  }
}

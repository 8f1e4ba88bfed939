/**
 * Deletes stuck CloudNativePG Jobs so that the operator retries. It creates a new replica's Job
 * before its PersistentVolumeClaim; if a quota refuses the claim, it waits for that Job forever,
 * even after the quota is raised.
 */
import type { ControllerContext } from '../context.ts'
import { type AppEvidence, hasClaims } from './causes.ts'

const JOBS = { apiVersion: 'batch/v1', kind: 'Job', plural: 'jobs', namespaced: true }
/** The operator creates the claim well within this time. */
const GRACE_MS = 60_000

/** Deletes such Jobs, which have never run, so that the operator tries again. */
export async function retryStalledJobs(
  { api, now }: ControllerContext,
  evidence: AppEvidence,
): Promise<void> {
  for (const pod of evidence.pods) {
    const { creationTimestamp = '', labels, namespace = '', ownerReferences } = pod.metadata
    const job = ownerReferences?.find(({ kind }) => kind === JOBS.kind)
    const isWaiting = labels?.['cnpg.io/jobRole'] === 'join' && pod.status?.phase === 'Pending'
    const isOverdue = now() - Date.parse(creationTimestamp) > GRACE_MS
    if (job && isWaiting && isOverdue && !hasClaims(pod, evidence)) {
      await api.remove(JOBS, { metadata: { name: job.name, namespace, uid: job.uid } })
    }
  }
}

/**
 * Checks a target from every node that needs it: in each scan, when a node gets its first pool or
 * returns, and again while it has a fault. A scan leaves a new token in the target, and each node
 * has to find it. That tells the shared directory from a copy at the same path.
 */
import { MARKER_REPOSITORY, repositoryAccess } from '@keelson/shared/backup-format'
import type { BackupTask } from '@keelson/shared/node-items'
import type { Draft, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { canRunJobs, endJob, jobsOf, startJob } from '../backup-job/jobs.ts'
import { accessOf, needsTargets } from '../backup-job/node-faults.ts'
import type { BackupJob, NodeAccess, TargetRecord } from '../backup-job/records.ts'
import { checkJobId, putAccess, RETRY_MS } from '../backup-job/target-state.ts'

/** Checks that run at a time, so that ending them all fits into one transaction. */
const MAX_CHECKS = 12

/** A check that changes nothing in the target. */
export function checkTask(
  state: StateView,
  { meta, spec, token }: TargetRecord,
): BackupTask<'Check'> {
  const { recoveryKey } = state.table('dataBackupSecret').get(meta.name)!
  const repository = repositoryAccess(recoveryKey, MARKER_REPOSITORY)

  // For restores alone, a copy is as good as the original.
  return { type: 'Check', repository, create: false, token: spec.readOnly ? undefined : token }
}

/** What a finished check has found. */
export function foundBy({ message, phase, status }: BackupJob): Partial<NodeAccess> {
  const { isLocal, isSeparate, writeError } = status
  return { fault: phase === 'Failed' ? message : undefined, isLocal, isSeparate, writeError }
}

/** Takes the next step of the checks, and returns whether any are running or due. */
export function advanceNodeChecks(draft: Draft, target: TargetRecord): boolean {
  const { stamp, state } = draft
  const { name, uid } = target.meta
  const jobs = jobsOf(state, uid).filter(({ id, node }) => id === checkJobId(target, node))

  // An offline node keeps its last result, and is checked when it returns.
  const ended = jobs.filter(({ node, phase }) => phase !== 'Pending' || !isOnline(state, node))
  for (const job of ended) {
    endJob(draft, job)
    if (job.phase !== 'Pending') putAccess(draft, name, { [job.node]: foundBy(job) })
  }

  if (ended.length > 0) return true

  const obsolete = Object.keys(target.nodes ?? {}).filter((node) => isObsolete(state, name, node))
  if (obsolete.length > 0) {
    putAccess(draft, name, Object.fromEntries(obsolete.map((node) => [node, undefined])))
    return true
  }

  const due = state.nodes
    .sortedIds()
    .filter((node) => needsTargets(state, node) && isDue(accessOf(state, name, node), stamp.now))
    .filter((node) => isOnline(state, node) && canRunJobs(state, node))
    .filter((node) => !jobs.some((job) => job.node === node))

  for (const node of due.slice(0, MAX_CHECKS - jobs.length)) {
    startJob(draft, { id: checkJobId(target, node), node, target: name }, checkTask(state, target))
  }

  return jobs.length + due.length > 0
}

/** A node without a pool counts only while no node has one. */
function isObsolete(state: StateView, target: string, node: string): boolean {
  if (!accessOf(state, target, node)) return true
  return !needsTargets(state, node) && state.pools.size > 0
}

function isDue(access: NodeAccess | undefined, now: number): boolean {
  if (access?.checkedAt === undefined) return true

  // A write error waits for a backup or scan: the small test write also fits a nearly full target.
  return access.fault !== undefined && Math.abs(now - access.checkedAt) >= RETRY_MS
}

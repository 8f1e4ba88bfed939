/** Adds the progress and failures of steps to the status that the planner gives each item. */
import type { KeelsonError } from '@keelson/shared/errors'
import {
  formatSize,
  type ObservedPool,
  type ObservedReplica,
  type ObservedSnapshot,
} from '@keelson/shared/model'
import { describeError } from '../../reconcile/index.ts'
import { asConnecting } from '../drbd/index.ts'
import type { Executor } from './executor.ts'
import type { StorageItemPlan } from './plan-context.ts'
import type { Step } from './step.ts'

type Reported = ObservedPool | ObservedReplica | ObservedSnapshot

/**
 * Returns the status to report for a pool, replica or snapshot: the planner's status, adjusted for
 * a running or failed step. `unrecorded` is the error, if any, that keeps the node from recording
 * newly `created` items on its disk.
 */
export function withStepStatus<T extends Reported>(
  { item, observed, step, uncertain, created }: StorageItemPlan<T>,
  { executor, unrecorded }: { executor: Executor; unrecorded: KeelsonError | undefined },
  lastReported: ReadonlyMap<string, T>,
): T {
  const running = executor.running(item)
  if (!(step || uncertain || created || running)) return observed

  const uid = item.slice(item.indexOf('/') + 1)
  // After a failed step, the item's state is unknown until the next scan, so repeat the last one.
  if (uncertain) return lastReported.get(uid) ?? observed

  // Never report Absent while a running step may still create the item.
  if (step === undefined && running && observed.phase === 'Absent') {
    return { ...observed, phase: 'Pending', message: 'being stopped' }
  }

  // A peer that is not ready is a temporary error, and the step is retried. Reporting Failed would
  // make the coordinator end the replica move that is adding this replica.
  const failure = step && executor.failure(step)
  if (failure?.error.reason === 'peer-not-ready') {
    return { ...observed, phase: 'Pending', message: failure.error.message }
  }

  // A new DRBD device is briefly Diskless, until its disk is attached. That is not a failure.
  const isNewFailure = observed.phase === 'Failed' && lastReported.get(uid)?.phase !== 'Failed'
  if (isNewFailure && running?.step.type === 'EnsureResource') {
    return { ...observed, phase: 'Pending', message: 'being set up' }
  }

  if (failure === undefined) {
    if (!created || !unrecorded) return observed
    return { ...observed, message: `created, but not recorded: ${describeError(unrecorded)}` }
  }

  // The step has failed. Report its error, but do not fail a usable item or a locked pool.
  const message = describeError(failure.error)
  const keepsPhase = observed.phase === 'Ready' || 'locked' in observed
  const phase = keepsPhase ? observed.phase : 'Failed'
  const port = failure.error.reason === 'port-taken' && portOf(failure.step)
  return { ...observed, phase, message, ...(port && { takenPort: port }) }
}

function portOf(step: Step): number | undefined {
  return step.type === 'EnsureResource' ? step.resource.port : undefined
}

/**
 * Hides transient DRBD states from a replica's status while a step is configuring its resource, so
 * that the coordinator does not act on them.
 */
export function whileConnecting(
  status: ObservedReplica,
  { item }: StorageItemPlan<ObservedReplica>,
  executor: Executor,
): ObservedReplica {
  const { replication } = status
  const step = executor.running(item)?.step
  if (!replication || step?.type !== 'EnsureResource') return status

  // Peers are added to the kernel one by one. A peer that is still missing would show as
  // StandAlone, which the coordinator takes for a refused connection.
  const peers = replication.peers.map(asConnecting)

  // The initial sync promotes the device briefly. Report Pending meanwhile, or a volume attach
  // could take that Primary role for the promotion that it is waiting for.
  const { firstSync, primary } = step.resource.replication
  const isPromotedForInitialSync =
    firstSync !== undefined && !primary && replication.role === 'Primary'

  const phase = isPromotedForInitialSync && status.phase === 'Ready' ? 'Pending' : status.phase
  return { ...status, phase, replication: { ...replication, peers } }
}

/** Adds the progress of a running copy to the status of a Pending replica or snapshot. */
export function withProgress<T extends ObservedReplica | ObservedSnapshot>(
  status: T,
  { item }: StorageItemPlan<T>,
  executor: Executor,
): T {
  const progress = executor.running(item)?.progress
  if (progress === undefined || status.phase !== 'Pending') return status

  const { copiedBytes, note, totalBytes } = progress
  const message = note ?? `copied ${formatSize(copiedBytes)} of ${formatSize(totalBytes)}`
  return { ...status, message, copiedBytes }
}

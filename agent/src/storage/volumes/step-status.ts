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
 * a running or failed step. `recordingError` is set while the node fails to record newly created
 * items on its disk.
 */
export function withStepStatus<T extends Reported>(
  {
    item,
    observed,
    step: plannedStep,
    uncertain: awaitsRescan,
    created: newItem,
  }: StorageItemPlan<T>,
  {
    executor,
    unrecorded: recordingError,
  }: { executor: Executor; unrecorded: KeelsonError | undefined },
  lastReported: ReadonlyMap<string, T>,
): T {
  const runningStep = executor.running(item)?.step
  const isIdle = !(plannedStep || runningStep || awaitsRescan || newItem)
  if (isIdle) return observed

  // An item key has the form "replica/<uid>".
  const uid = item.slice(item.indexOf('/') + 1)

  // After a failed step, the item's state is unknown until the next scan, so repeat the last one.
  if (awaitsRescan) return lastReported.get(uid) ?? observed

  // The item is to be removed and the planner finds nothing left to do, but a step of an earlier
  // plan has not ended. If that is a cancelled creation, it may yet create the item, so Absent must
  // wait until the step has stopped.
  const isRemovedAccordingToPlan = plannedStep === undefined && observed.phase === 'Absent'
  if (isRemovedAccordingToPlan && runningStep) {
    return { ...observed, phase: 'Pending', message: 'being stopped' }
  }

  // A peer that is not ready is a temporary error, and the step is retried. Reporting Failed would
  // make the coordinator end the replica move that is adding this replica.
  const failure = plannedStep && executor.failure(plannedStep)
  if (failure?.error.reason === 'peer-not-ready') {
    return { ...observed, phase: 'Pending', message: failure.error.message }
  }

  // A new DRBD device is briefly Diskless, until its disk is attached. That is not a failure.
  const isNewFailure = observed.phase === 'Failed' && lastReported.get(uid)?.phase !== 'Failed'
  if (isNewFailure && runningStep?.type === 'EnsureResource') {
    return { ...observed, phase: 'Pending', message: 'being set up' }
  }

  if (failure !== undefined) return withStepError(observed, failure.step, failure.error)

  if (newItem && recordingError) {
    return { ...observed, message: `created, but not recorded: ${describeError(recordingError)}` }
  }

  return observed
}

/**
 * Adds the error of a failed step to an item's status. The item becomes Failed, unless it is still
 * usable (Ready) or is a locked encrypted pool. A conflicting DRBD port is reported too.
 */
function withStepError<T extends Reported>(observed: T, step: Step, error: KeelsonError): T {
  const message = describeError(error)
  const keepsPhase = observed.phase === 'Ready' || 'locked' in observed
  const phase = keepsPhase ? observed.phase : 'Failed'
  const takenPort = error.reason === 'port-taken' && portOf(step)
  return { ...observed, phase, message, ...(takenPort && { takenPort }) }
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
  return { ...status, replication: { ...replication, peers } }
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

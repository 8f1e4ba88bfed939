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

/** An item's planned status, adjusted for a running or failed step or an unrecorded creation. */
export function withStepStatus<T extends Reported>(
  { item, observed, step, uncertain, created }: StorageItemPlan<T>,
  { executor, unrecorded }: { executor: Executor; unrecorded: KeelsonError | undefined },
  lastReported: ReadonlyMap<string, T>,
): T {
  const running = executor.running(item)
  if (!(step || uncertain || created || running)) return observed

  const uid = item.slice(item.indexOf('/') + 1)
  if (uncertain) return lastReported.get(uid) ?? observed

  // Never report Absent while a running step may still create the item.
  if (step === undefined && running && observed.phase === 'Absent') {
    return { ...observed, phase: 'Pending', message: 'being stopped' }
  }

  // The step is retried. A Failed report would end the move that adds this replica.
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

  const message = describeError(failure.error)
  const keepsPhase = observed.phase === 'Ready' || 'locked' in observed
  const phase = keepsPhase ? observed.phase : 'Failed'
  const port = failure.error.reason === 'port-taken' && portOf(failure.step)
  return { ...observed, phase, message, ...(port && { takenPort: port }) }
}

function portOf(step: Step): number | undefined {
  return step.type === 'EnsureResource' ? step.resource.port : undefined
}

/** Peers are added to the kernel one by one, so a missing peer is not yet StandAlone. */
export function whileConnecting(
  status: ObservedReplica,
  { item }: StorageItemPlan<ObservedReplica>,
  executor: Executor,
): ObservedReplica {
  const { replication } = status
  const step = executor.running(item)?.step
  if (!replication || step?.type !== 'EnsureResource') return status

  const peers = replication.peers.map(asConnecting)

  // The first sync promotes the device briefly, which an attach must not mistake for its own work.
  const { firstSync, primary } = step.resource.replication
  const isSeeding = firstSync !== undefined && !primary && replication.role === 'Primary'
  const phase = isSeeding && status.phase === 'Ready' ? 'Pending' : status.phase
  return { ...status, phase, replication: { ...replication, peers } }
}

/** A pending item with the progress of its copy. */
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

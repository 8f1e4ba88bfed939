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

/** The item as planned, with what its step and the record of it have come to. */
export function show<T extends Reported>(
  { item, observed, step, uncertain, made }: StorageItemPlan<T>,
  { executor, unrecorded }: { executor: Executor; unrecorded: KeelsonError | undefined },
  before: ReadonlyMap<string, T>,
): T {
  const running = executor.running(item)
  if (!(step || uncertain || made || running)) return observed

  const uid = item.slice(item.indexOf('/') + 1)
  if (uncertain) return before.get(uid) ?? observed

  // Never confirm that something is gone while it may still be in the making.
  if (step === undefined && running && observed.phase === 'Absent') {
    return { ...observed, phase: 'Pending', message: 'being stopped' }
  }

  // The step is retried. A Failed report would end the move that adds this replica.
  const failure = step && executor.failure(step)
  if (failure?.error.reason === 'peer-not-ready') {
    return { ...observed, phase: 'Pending', message: failure.error.message }
  }

  // A device has no disk for the moment between being made and getting one.
  const isNews = observed.phase === 'Failed' && before.get(uid)?.phase !== 'Failed'
  if (isNews && running?.step.type === 'EnsureResource') {
    return { ...observed, phase: 'Pending', message: 'being set up' }
  }

  if (failure === undefined) {
    if (!made || !unrecorded) return observed
    return { ...observed, message: `made, but not recorded: ${describeError(unrecorded)}` }
  }

  const message = describeError(failure.error)
  const phase = observed.phase === 'Ready' || 'locked' in observed ? observed.phase : 'Failed'
  const port = failure.error.reason === 'port-taken' && portOf(failure.step)
  return { ...observed, phase, message, ...(port && { takenPort: port }) }
}

function portOf(step: Step): number | undefined {
  return step.type === 'EnsureResource' ? step.resource.port : undefined
}

/** Peers are added to the kernel one by one, so a missing peer is not yet StandAlone. */
export function whileConnecting(
  shown: ObservedReplica,
  { item }: StorageItemPlan<ObservedReplica>,
  executor: Executor,
): ObservedReplica {
  const { replication } = shown
  const step = executor.running(item)?.step
  if (!replication || step?.type !== 'EnsureResource') return shown

  const peers = replication.peers.map(asConnecting)

  // The first sync promotes the device briefly, which an attach must not mistake for its own work.
  const { firstSync, primary } = step.resource.replication
  const isSeeding = firstSync !== undefined && !primary && replication.role === 'Primary'
  const phase = isSeeding && shown.phase === 'Ready' ? 'Pending' : shown.phase
  return { ...shown, phase, replication: { ...replication, peers } }
}

/** A pending item with the progress of its copy. */
export function withProgress<T extends ObservedReplica | ObservedSnapshot>(
  shown: T,
  { item }: StorageItemPlan<T>,
  executor: Executor,
): T {
  const progress = executor.running(item)?.progress
  if (progress === undefined || shown.phase !== 'Pending') return shown

  const { copiedBytes, note, totalBytes } = progress
  const message = note ?? `copied ${formatSize(copiedBytes)} of ${formatSize(totalBytes)}`
  return { ...shown, message, copiedBytes }
}

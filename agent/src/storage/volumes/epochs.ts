/**
 * Repeats a replica's epoch in its report. The coordinator takes that as a promise that the report
 * is newer than the epoch, and that the node is not about to act on an older desired state.
 */
import {
  type DesiredReplica,
  type DesiredReplication,
  type ObservedReplica,
  sameData,
} from '@keelson/shared/model'
import type { PlanContext, StorageItemPlan } from './plan-context.ts'
import type { Step } from './step.ts'

/** Acknowledges no epoch. */
const NO_EPOCH = 0

/**
 * Adds the epoch, and what the kernel has of its configuration, to the planned status of a DRBD
 * replica. The epoch is a number that the coordinator changes when it needs a fresh report; by
 * echoing it, the node confirms that the status was observed after that change.
 */
export function withEpoch(
  context: PlanContext,
  replica: DesiredReplica,
  plan: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  if (!replica.replication) return plan

  // After an agent restart, the device may be Primary although DRBD has not reported that yet. So
  // the epoch is confirmed only once the kernel's state is known.
  const knowsKernelState = context.replication?.list() !== undefined
  const epoch = knowsKernelState ? (replica.replication.epoch ?? NO_EPOCH) : NO_EPOCH
  const configured = isConfigured(context, replica, replica.replication)
  const copies = context.replication?.list()?.get(replica.volumeUid)?.copies ?? 0
  return { ...plan, observed: { ...plan.observed, epoch, configured, copies } }
}

function isConfigured(
  context: PlanContext,
  { drbdPort: port = 0, volume: name, volumeUid: uid }: DesiredReplica,
  replication: DesiredReplication,
): boolean {
  // An agent of 0.5.0 may have dropped `copies` from the stored state, so a coordinator must tell.
  if (context.isUnconfirmed && replication.copies === undefined) return false

  return context.replication?.isConfigured({ uid, name, port, replication }) ?? false
}

/** Clears `configured` while a running step may still give the kernel other peers or `copies`. */
export function withholdConfigured(
  report: ObservedReplica,
  replica: DesiredReplica | undefined,
  runningStep: Step | undefined,
): ObservedReplica {
  const running = runningStep && 'resource' in runningStep ? runningStep.resource : undefined
  if (!report.configured || !running || !replica?.replication) return report

  const isSame = sameData(membershipOf(running.replication), membershipOf(replica.replication))
  return isSame ? report : { ...report, configured: false }
}

function membershipOf({ address, copies, parked, peers, quorum }: DesiredReplication): unknown {
  return [address, copies, parked, peers, quorum]
}

/**
 * Returns a replica's report, with its epoch cleared while an outdated promotion is still running.
 *
 * By echoing an epoch (a version number of the desired state), a node tells the coordinator that
 * the report is fresh. Suppose that epoch 5 demotes this node while a promotion from epoch 4 is
 * running. The coordinator would trust "Secondary at epoch 5", but the node could still become
 * Primary.
 */
export function withholdEpoch(
  report: ObservedReplica,
  runningStep: Step | undefined,
): ObservedReplica {
  if (runningStep?.type !== 'EnsureResource' || !report.epoch) return report

  const { epoch, primary } = runningStep.resource.replication
  const isStalePromotion = primary && epoch !== report.epoch
  return isStalePromotion ? { ...report, epoch: NO_EPOCH } : report
}

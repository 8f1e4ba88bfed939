/**
 * Repeats a replica's epoch in its report. The coordinator takes that as a promise that the report
 * is newer than the epoch, and that the node is not about to act on an older desired state.
 */
import type { DesiredReplica, ObservedReplica } from '@keelson/shared/model'
import type { PlanContext, StorageItemPlan } from './plan-context.ts'
import type { Step } from './step.ts'

/** Acknowledges no epoch. */
const NO_EPOCH = 0

/**
 * Adds the epoch and the desired peers to the planned status of a DRBD replica. The epoch is a
 * number that the coordinator changes when it needs a fresh report; by echoing it, the node
 * confirms that the status was observed after that change.
 */
export function withEpoch(
  context: PlanContext,
  replica: DesiredReplica,
  plan: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  if (!replica.replication) return plan

  // After a cluster restore, this shows the coordinator a configuration newer than its backup.
  const knownPeers = {
    epoch: replica.replication.epoch ?? NO_EPOCH,
    nodes: replica.replication.peers.map(({ node }) => node),
    hasDisk: replica.role === 'Diskful',
  }

  // After an agent restart, the device may be Primary although DRBD has not reported that yet. So
  // the epoch is confirmed only once the kernel's state is known.
  const knowsKernelState = context.replication?.list() !== undefined
  const epoch = knowsKernelState ? knownPeers.epoch : NO_EPOCH
  return { ...plan, observed: { ...plan.observed, epoch, knownPeers } }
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

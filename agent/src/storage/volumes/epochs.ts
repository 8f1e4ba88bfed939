/**
 * Repeats a replica's epoch in its report. The coordinator takes that as a promise that the report
 * is newer than the epoch, and that the node is not about to act on an older desired state.
 */
import type { DesiredReplica, ObservedReplica } from '@keelson/shared/model'
import type { PlanContext, StorageItemPlan } from './plan-context.ts'
import type { Step } from './step.ts'

/** Acknowledges no epoch. */
const NO_EPOCH = 0

/** Adds the desired state's epoch, and the peers in that epoch, to a replica's planned report. */
export function withEpoch(
  context: PlanContext,
  replica: DesiredReplica,
  plan: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  if (!replica.replication) return plan

  const knownPeers = {
    epoch: replica.replication.epoch ?? NO_EPOCH,
    nodes: replica.replication.peers.map(({ node }) => node),
  }

  // After an agent restart, the device may be Primary although DRBD has not reported that yet.
  const knowsKernelState = context.replication?.list() !== undefined
  const epoch = knowsKernelState ? knownPeers.epoch : NO_EPOCH
  return { ...plan, observed: { ...plan.observed, epoch, knownPeers } }
}

/** Clears the report's epoch while a step from an earlier epoch may still promote the device. */
export function withholdEpoch(report: ObservedReplica, running: Step | undefined): ObservedReplica {
  if (running?.type !== 'EnsureResource' || !report.epoch) return report

  const { epoch, primary } = running.resource.replication
  const isStalePromotion = primary && epoch !== report.epoch
  return isStalePromotion ? { ...report, epoch: NO_EPOCH } : report
}

/**
 * Repeats a replica's epoch in its report. The coordinator takes that as a promise that the report
 * is newer than the epoch, and that the node is not about to act on an older desired state.
 */
import type { DesiredReplica, ObservedReplica } from '@keelson/shared/model'
import type { PlanContext, StorageItemPlan } from './plan-context.ts'
import type { Step } from './step.ts'

/** Acknowledges no epoch. */
const NO_EPOCH = 0

/** The plan of a replica with the epoch that it was made in, and its peers in that epoch. */
export function withEpoch(
  context: PlanContext,
  wanted: DesiredReplica,
  planned: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  if (!wanted.replication) return planned

  const knownPeers = {
    epoch: wanted.replication.epoch ?? NO_EPOCH,
    nodes: wanted.replication.peers.map(({ node }) => node),
  }

  // After a restart of the agent, the device may be primary although DRBD has not said so yet.
  const knowsKernelState = context.replication?.list() !== undefined
  const epoch = knowsKernelState ? knownPeers.epoch : NO_EPOCH
  return { ...planned, observed: { ...planned.observed, epoch, knownPeers } }
}

/** The report without its epoch while a step from an earlier one may still promote the device. */
export function withholdEpoch(report: ObservedReplica, running: Step | undefined): ObservedReplica {
  if (running?.type !== 'EnsureResource' || !report.epoch) return report

  const { epoch, primary } = running.resource.replication
  return primary && epoch !== report.epoch ? { ...report, epoch: NO_EPOCH } : report
}

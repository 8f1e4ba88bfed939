/** Decides when a role change needs `--force`, and when a peer's role blocks a change. Pure. */

import { isLinked } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import { type KernelResource, ONLY_PEER } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'
import type { DrbdProfile } from './versions.ts'

/** The inputs of role decisions. */
export interface RoleInput {
  readonly config: ResourceConfig
  readonly profile: DrbdProfile
  readonly record: ResourceRecord | undefined
  readonly kernel: KernelResource | undefined
}

/** Whether the node is primary but cannot complete I/O: it has no quorum, or reaches no data. */
export function isIsolatedPrimary(kernel: KernelResource | undefined): boolean {
  if (kernel?.role !== 'Primary') return false
  return kernel.device?.quorum === false || kernel.suspended.includes('no-data')
}

/**
 * Whether a demotion should use `--force`, which works on an open device and fails its pending I/O.
 *
 * A primary without quorum or data needs that, because a process that waits on its I/O can neither
 * close the device nor be killed. Those writes were never acknowledged, so failing them is safe.
 * Force is also safe on a split-brain victim, whose changes are to be discarded anyway.
 */
export function needsForcedDemotion({ config, kernel, profile }: RoleInput): boolean {
  return (
    profile.canForceSecondary && (isIsolatedPrimary(kernel) || config.replication.discardChanges)
  )
}

/** Whether an administrator ordered a promotion without quorum. Each order is used only once. */
export function overridesQuorum({ config, record }: RoleInput): boolean {
  const { quorumOverride } = config.replication
  return quorumOverride !== undefined && quorumOverride !== record?.quorumOverride
}

/** Whether the local data is Outdated, and an administrator has given up the newer data. */
export function acceptsOutdatedData(input: RoleInput): boolean {
  const { config, kernel } = input
  const isRequested = config.replication.useOldData || overridesQuorum(input)
  return isRequested && kernel?.device?.disk === 'Outdated'
}

/**
 * Whether the desired configuration removes a peer that is currently a connected, UpToDate Primary.
 * This happens when the coordinator replaced an unreachable node that has since returned. Once
 * disconnected, that peer would keep writing alone to a replica that is about to be deleted.
 */
export function dropsWriter({ config, kernel, record }: RoleInput): boolean {
  const desiredNodes = config.replication.peers.map(({ node }) => node)
  const removedPeers = record?.peers.filter(({ node }) => !desiredNodes.includes(node)) ?? []

  return removedPeers.some(({ nodeId }) => {
    // The single peer of DRBD 8.4 has no node ID, and is listed under the name `ONLY_PEER`.
    const peer = kernel?.peers.find(
      (candidate) => candidate.name === ONLY_PEER || candidate.nodeId === nodeId,
    )

    return peer?.role === 'Primary' && peer.disk === 'UpToDate' && isLinked(peer)
  })
}

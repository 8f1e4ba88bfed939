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
 * Whether to demote although the device is open, which fails its pending I/O. A process that waits
 * on an isolated primary can neither close the device nor be killed, and none of those writes was
 * acknowledged. A node whose changes are to be discarded has nothing left to protect.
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
 * Whether the new configuration would disconnect a diskful primary. That peer has returned since
 * the coordinator replaced it, and would keep writing alone to a replica that is to be deleted.
 */
export function dropsWriter({ config, kernel, record }: RoleInput): boolean {
  const desiredNodes = config.replication.peers.map(({ node }) => node)
  const removedPeers = record?.peers.filter(({ node }) => !desiredNodes.includes(node)) ?? []

  return removedPeers.some(({ nodeId }) => {
    const peer = kernel?.peers.find(
      (candidate) => candidate.name === ONLY_PEER || candidate.nodeId === nodeId,
    )

    return peer?.role === 'Primary' && peer.disk === 'UpToDate' && isLinked(peer)
  })
}

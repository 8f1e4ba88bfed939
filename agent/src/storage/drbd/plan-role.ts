/** Decides when a role change needs `--force`, and when a peer's role blocks a change. Pure. */

import { isLinked } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import { type KernelResource, ONLY_PEER } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'
import type { DrbdProfile } from './versions.ts'

/** What these decisions depend on. */
export interface RoleSituation {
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
export function needsForcedDemotion({ config, kernel, profile }: RoleSituation): boolean {
  return (
    profile.canForceSecondary && (isIsolatedPrimary(kernel) || config.replication.discardChanges)
  )
}

/** Whether an administrator ordered a promotion without quorum. Each order is used only once. */
export function overridesQuorum({ config, record }: RoleSituation): boolean {
  const { quorumOverride } = config.replication
  return quorumOverride !== undefined && quorumOverride !== record?.quorumOverride
}

/** Whether the local data is Outdated, and an administrator has given up the newer data. */
export function acceptsOutdatedData(situation: RoleSituation): boolean {
  const { config, kernel } = situation
  const isOrdered = config.replication.useOldData || overridesQuorum(situation)
  return isOrdered && kernel?.device?.disk === 'Outdated'
}

/**
 * Whether the new configuration would cut off a connected primary that has a disk. It has returned
 * since the coordinator replaced it, and would go on writing alone to a doomed replica.
 */
export function dropsWriter({ config, kernel, record }: RoleSituation): boolean {
  const kept = config.replication.peers.map(({ node }) => node)
  const dropped = record?.peers.filter(({ node }) => !kept.includes(node)) ?? []

  return dropped.some(({ nodeId }) => {
    const peer = kernel?.peers.find((one) => one.name === ONLY_PEER || one.nodeId === nodeId)
    return peer?.role === 'Primary' && peer.disk === 'UpToDate' && isLinked(peer)
  })
}

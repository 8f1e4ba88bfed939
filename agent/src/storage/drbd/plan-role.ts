/** Decides when a role change needs `--force`, and when a peer's role blocks a change. Pure. */

import { isLinked } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import { type KernelResource, ONLY_PEER } from './kernel/index.ts'
import { isFrozenByFencing } from './quorum-setting.ts'
import { peersToCutOff, type ResourceRecord } from './records.ts'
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

  const lacksQuorum = kernel.device?.quorum === false || isFrozenByFencing(kernel)
  return lacksQuorum || kernel.suspended.includes('no-data')
}

/** Whether the module can fail the I/O of an isolated primary. DRBD 8.4 does so by detaching. */
export function canFailIo({ canForceSecondary, kind }: DrbdProfile): boolean {
  return canForceSecondary || kind === 'TwoReplicas'
}

/**
 * Whether a demotion should use `--force`, which works on an open device and fails its pending I/O.
 *
 * A primary without quorum or data needs that, because a process that waits on its I/O can neither
 * close the device nor be killed. Those writes were never acknowledged, so failing them is safe.
 * Force is also safe on a split-brain victim, whose changes are to be discarded anyway.
 */
export function needsForcedDemotion({ config, kernel, profile }: RoleInput): boolean {
  const { discardChanges } = config.replication
  if (profile.kind === 'Full') {
    return profile.canForceSecondary && (isIsolatedPrimary(kernel) || discardChanges)
  }

  // DRBD 8.4 gives up its disk for this, and stays Diskless until the device is closed.
  return discardChanges && (isIsolatedPrimary(kernel) || kernel?.device?.disk === 'Diskless')
}

/**
 * Whether a promotion must be followed by a write, so that a new data generation begins. DRBD 8.4
 * begins one by itself. Beside a second primary, the rewritten block could undo that node's write.
 */
export function needsNewGeneration({ config, kernel, profile }: RoleInput): boolean {
  const { peers, twoPrimariesUntil = 0 } = config.replication
  if (profile.kind !== 'Full' || twoPrimariesUntil > 0) return false

  const linkedIds = kernel?.peers.filter(isLinked).map(({ nodeId }) => nodeId) ?? []
  return peers.some(({ nodeId, role }) => role === 'Diskful' && !linkedIds.includes(nodeId))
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
 * Whether the desired configuration removes or refuses a peer that is currently a connected
 * Primary. This happens when the coordinator replaced an unreachable node that has since returned.
 * That peer must step down first: its user is still running, and once disconnected it might keep
 * writing alone.
 */
export function dropsWriter({ config, kernel, record }: RoleInput): boolean {
  return peersToCutOff(record, config).some(({ nodeId }) => {
    // The single peer of DRBD 8.4 has no node ID, and is listed under the name `ONLY_PEER`.
    const peer = kernel?.peers.find(
      (candidate) => candidate.name === ONLY_PEER || candidate.nodeId === nodeId,
    )

    return peer?.role === 'Primary' && isLinked(peer)
  })
}

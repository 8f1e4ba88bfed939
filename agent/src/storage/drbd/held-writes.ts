/**
 * Decides when a frozen primary must begin a data generation before it writes again. Pure.
 *
 * Before 9.2.21 and 9.3.5, DRBD can drop the generation that was due when it lost quorum
 * (`lost-generation.ts`). It would resume with the first peer that returns, and take the next one
 * for UpToDate without a resync. So a frozen primary requires all of its replicas, until it has
 * asked for that generation again.
 */

import { isLinked } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import type { KernelPeer } from './kernel/index.ts'
import type { RoleInput } from './plan-role.ts'
import { copiesOf, hasEnoughDisks, type QuorumSetting, quorumSettingOf } from './quorum-setting.ts'
import { peersToCutOff } from './records.ts'
import { hasSeveralDataPeers } from './sync-source.ts'

/** The quorum setting that the kernel should have now. */
export function quorumSettingNow(input: RoleInput): QuorumSetting {
  if (holdsWrites(input)) return dataReplicaCount(input.config)

  const desired = quorumSettingOf(input.config.replication, input.profile)
  return settingUntilRefusal(input, desired) ?? desired
}

/**
 * One of two primaries keeps its number of disks until it refuses the replicas that it is to do
 * without. Otherwise one of those could return, and take the place of the other primary.
 */
function settingUntilRefusal(
  { config, record }: RoleInput,
  desired: QuorumSetting,
): QuorumSetting | undefined {
  if (!config.replication.hasSecondPrimary || copiesOf(desired) === 0) return undefined
  if (peersToCutOff(record, config).length === 0) return undefined

  const applied = record?.quorum ?? dataReplicaCount(config)
  return copiesOf(applied) > copiesOf(desired) ? applied : undefined
}

/** Whether the kernel requires more disks than `setting`, as after `disconnected-handler.ts`. */
export function hasStrayQuorumSetting(
  { config, kernel }: RoleInput,
  setting: QuorumSetting,
): boolean {
  if (kernel?.device?.quorum !== false || setting === 'majority') return false
  return mayWriteWithoutPeer(config) && hasEnoughDisks(kernel, setting)
}

/** Whether a writer on this node could have quorum while one of its replicas is absent. */
function mayWriteWithoutPeer(config: ResourceConfig): boolean {
  return config.disk !== undefined && hasSeveralDataPeers(config)
}

/** A peer whose reconnect makes DRBD begin the generation, once enough disks are back. */
export function findPeerToReconnect(input: RoleInput): KernelPeer | undefined {
  const { config, kernel, profile } = input
  if (!kernel || !holdsWrites(input)) return undefined
  if (!hasEnoughDisks(kernel, quorumSettingOf(config.replication, profile))) return undefined

  // A reconnect during a bitmap exchange would drop the bitmap.
  return kernel.peers.find(
    (peer) => isLinked(peer) && peer.disk === 'UpToDate' && peer.replication === 'Established',
  )
}

/** Whether the node is a primary without quorum that could resume without one of its peers. */
export function mayResumeWithoutPeer(input: RoleInput): boolean {
  const { config, kernel, profile } = input
  if (kernel?.role !== 'Primary' || kernel.device?.quorum !== false) return false
  if (!config.replication.primary || kernel.device.disk !== 'UpToDate') return false

  // Disconnecting two primaries would cause a split brain.
  if (kernel.peers.some(({ role }) => role === 'Primary')) return false

  const copies = copiesOf(quorumSettingOf(config.replication, profile))
  return copies > 0 && copies < dataReplicaCount(config)
}

function holdsWrites(input: RoleInput): boolean {
  if (input.profile.keepsDueGeneration) return false

  return mayResumeWithoutPeer(input) && !input.record?.isGenerationRequested
}

/** The replicas with a disk, counting this node's. */
export function dataReplicaCount(config: ResourceConfig): number {
  return 1 + config.replication.peers.filter(({ role }) => role === 'Diskful').length
}

/**
 * Decides with which peers a node's resyncs are paused. Pure.
 *
 * A secondary holds back a write to a block that it is sending to one target, but still serves the
 * block's old data to another. That overwrites the write there. So a secondary that could have two
 * targets keeps all of them paused in advance, and resumes one at a time.
 */
import { isRefusedPeer } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import { activePeersOf, type KernelPeer, type KernelResource } from './kernel/index.ts'

/** A writer and two targets. With fewer peers, one of the targets is the writer itself. */
const PEERS_FOR_TWO_TARGETS = 3

/** The peers whose resync is not yet paused, or not yet resumed, as it should be. */
export function peersToPauseOrResume(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
  action: 'pause' | 'resume',
): readonly KernelPeer[] {
  // Includes peers that are still connecting, so that no resync starts once they connect.
  const peers = activePeersOf(kernel)
  const wanted = config.replication.syncPaused ? peers : waitingTargets(config, kernel, peers)
  if (action === 'resume') return peers.filter((peer) => isPaused(peer) && !wanted.includes(peer))

  // Only the target may pause a running resync, because it must first submit its discards.
  return wanted.filter((peer) => !isPaused(peer) && peer.replication !== 'SyncSource')
}

/** The peers that must not start to resync from this node. */
function waitingTargets(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
  peers: readonly KernelPeer[],
): readonly KernelPeer[] {
  const memberIds = config.replication.peers
    .filter((peer) => !isRefusedPeer(peer))
    .map(({ nodeId }) => nodeId)

  // A writer that syncs cannot see the resync of a replica that it refuses.
  const servesWriter = peers.some((peer) => peer.role === 'Primary' && isSyncSource(peer))
  if (memberIds.length < PEERS_FOR_TWO_TARGETS && !servesWriter) return []

  // A primary holds a write back from all of its targets alike.
  if (kernel?.role !== 'Secondary' || kernel.device?.disk !== 'UpToDate') return []

  // A pause holds in both directions, so it leaves out the peers that this node may need.
  const targets = peers.filter(
    ({ isClient, nodeId, replication, role }) =>
      memberIds.includes(nodeId) &&
      !isClient &&
      role !== 'Primary' &&
      !/T$|Target$/.test(replication),
  )

  if (servesWriter) return targets

  const served = targets.find(isSyncSource) ?? findNextTarget(targets)
  return targets.filter((peer) => peer !== served)
}

/** A peer that waits only for this node. One that has been resumed already keeps its turn. */
function findNextTarget(targets: readonly KernelPeer[]): KernelPeer | undefined {
  const waiting = targets.filter(
    ({ replication, syncSuspended }) =>
      replication === 'PausedSyncS' && !syncSuspended.includes('peer'),
  )

  return waiting.find((peer) => !isPaused(peer)) ?? waiting[0]
}

function isSyncSource({ replication }: KernelPeer): boolean {
  return replication === 'SyncSource'
}

/** Whether this node has paused its resync with the peer. */
export function isPaused({ syncSuspended }: KernelPeer): boolean {
  return syncSuspended.includes('user')
}

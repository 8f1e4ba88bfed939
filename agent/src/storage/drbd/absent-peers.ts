/**
 * Keeps absent replicas away from a primary whose own disk is not complete yet. Pure.
 *
 * Without a disk, a primary refuses data that is older than its writes. With an incomplete one, it
 * takes any replica that connects at its word, and would read or resync stale data from it.
 */
import { type DesiredPeer, isLinked, refusedAddress } from '@keelson/shared/model'
import type { ResourceConfig, ResourceMembership } from './driver.ts'
import type { KernelResource } from './kernel/index.ts'
import type { RoleInput } from './plan-role.ts'
import { hasSeveralDataPeers, hasSource } from './sync-source.ts'

const INCOMPLETE: ReadonlySet<string | undefined> = new Set([
  'Attaching',
  'Inconsistent',
  'Negotiating',
])

/** Whether the node has attached a disk that cannot serve all reads, or is about to resync it. */
export function hasIncompleteDisk(kernel: KernelResource | undefined): boolean {
  const awaitsBitmap = kernel?.peers.some(({ replication }) => replication === 'WFBitMapT') ?? false
  return awaitsBitmap || INCOMPLETE.has(kernel?.device?.disk)
}

/** Whether a promotion has to wait for the node's resync, because an absent replica may return. */
export function mustSyncBeforePromotion({ config, kernel }: RoleInput): boolean {
  if (!kernel || !hasIncompleteDisk(kernel) || !hasSource(kernel)) return false
  return withAbsentPeersRefused(config, kernel) !== config
}

/** The desired state as this node applies it now. */
export function applicableConfig<Config extends ResourceMembership>(
  config: Config,
  kernel: KernelResource | undefined,
): Config {
  const isExposed = kernel?.role === 'Primary' && hasIncompleteDisk(kernel)
  return isExposed ? withAbsentPeersRefused(config, kernel) : config
}

/** The desired state with which the node attaches a disk that may turn out to be incomplete. */
export function configForAttach(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
): ResourceConfig {
  return kernel?.role === 'Primary' ? withAbsentPeersRefused(config, kernel) : config
}

function withAbsentPeersRefused<Config extends ResourceMembership>(
  config: Config,
  kernel: KernelResource | undefined,
): Config {
  const { replication } = config
  const linkedIds = kernel?.peers.filter(isLinked).map(({ nodeId }) => nodeId) ?? []
  const isAbsent = ({ nodeId, role }: DesiredPeer): boolean =>
    role === 'Diskful' && !linkedIds.includes(nodeId)
  if (!hasSeveralDataPeers(config) || !replication.peers.some(isAbsent)) return config

  const peers = replication.peers.map((peer) =>
    isAbsent(peer) ? { ...peer, address: refusedAddress(replication.address, peer.nodeId) } : peer,
  )

  return { ...config, replication: { ...replication, peers } }
}

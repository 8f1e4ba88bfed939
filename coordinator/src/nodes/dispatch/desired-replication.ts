/** Derives the DRBD configuration of one replica from the cluster state. */

import { createHmac } from 'node:crypto'
import {
  contentUidOf,
  type DesiredPeer,
  type DesiredReplication,
  hasSnapshotCopy,
  isClearingForRollback,
  isDiskful,
  isRetired,
  type Replica,
  refusedAddress,
  sourceOf,
  type Volume,
  type VolumeVerification,
} from '@keelson/shared/model'
import { pairSecret } from '@keelson/shared/pki'
import {
  activeWriters,
  isReplaced,
  isUnprovenSource,
  mayResetReplica,
  readsAsZeros,
  resyncLimitOf,
  shouldClearOutdated,
} from '../../kinds/index.ts'
import {
  connectedReplicas,
  firstReplica,
  isExcluded,
  isLimitedToTwoNodes,
  isolatesTarget,
  replicationAddressProblem,
  replicationProfileOf,
  requiredCopies,
  type StateView,
} from '../../state/index.ts'

/** DRBD refuses higher rates. */
const FASTEST_RESYNC_KIB_PER_SECOND = 4096 * 1024

/**
 * Undefined if the replica is unreplicated or being removed, or if the agent has no replication
 * driver.
 */
export function desiredReplication(
  state: StateView,
  volume: Volume,
  replica: Replica,
): DesiredReplication | undefined {
  const own = state.nodes.get(replica.node)?.status.replication
  if (!own || replica.drbdNodeId === undefined) return undefined
  if (replica.phase === 'Deleting' && !isRetired(volume, replica)) return undefined
  if (isClearingForRollback(volume)) return undefined

  const { attachments = [], discardingNode, verification } = volume.status
  const secret = secretOf(state, volume)
  const policy = state.classes.get(volume.spec.storageClass)?.spec.replication ?? {}
  const parked = isRetired(volume, replica)
  const connected = configuredReplicas(state, volume)
  const peers = parked ? [] : connected.flatMap((peer) => desiredPeer(state, volume, replica, peer))
  const firstSync = firstSyncOf(state, volume, replica)
  const shared = attachments.find(({ expiresAt }) => expiresAt !== undefined)?.expiresAt
  const forced = attachments.find((one) => one.node === replica.node && one.overridesQuorum)
  const writer = volume.status.writers?.find(({ node }) => node === replica.node)
  const hasSecondPrimary = writer && (shared !== undefined || activeWriters(volume).length > 1)
  const mustStepDown = writer?.isUnconfirmed === true && discardingNode === replica.node
  const copies = requiredCopies(state, volume, replica.node)
  return {
    address: own.address,
    peers,
    secret: isHalfUpgraded(state, own.quorum, peers)
      ? pairSecret(contentUidOf(volume), secret, [
          { ...replica, nodeId: replica.drbdNodeId },
          ...peers,
        ])
      : secret,
    protocol: policy.protocol ?? 'C',
    quorum: copies !== undefined && own.quorum,
    ...(copies !== undefined && { copies }),
    onNoQuorum: policy.onNoQuorum ?? 'SuspendIO',
    options: { ...policy.options, ...throttleOptions(resyncLimitOf(state, volume, replica.node)) },
    ...(firstSync && { firstSync }),
    primary: !parked && writer?.stage === 'Attached' && !mustStepDown,
    ...(shared !== undefined && { twoPrimariesUntil: shared }),
    ...(hasSecondPrimary && { hasSecondPrimary }),
    syncPaused: isCopyHeld(volume, replica),
    parked,
    verifyToken: isDiskful(replica) && verification ? tokenOf(verification) : '',
    discardChanges: discardingNode === replica.node,
    useOldData: discardingNode !== undefined && discardingNode !== replica.node,
    ...(forced && { quorumOverride: String(forced.attachedAt) }),
    ...(replica.epoch !== undefined && { epoch: replica.epoch }),
    ...(writer?.isUnconfirmed && { unconfirmed: true }),
    ...(!own.quorum && mayResetReplica(volume, replica) && { mayReset: true }),
    ...(shouldClearOutdated(volume, replica) && { clearOutdated: true }),
  }
}

/**
 * A retired replica stays in its peers' configuration, so that DRBD tracks the writes that it
 * misses in case it has to rejoin. DRBD 8.4 has room for one peer only, and resyncs any other.
 */
function configuredReplicas(state: StateView, volume: Volume): readonly Replica[] {
  const connected = connectedReplicas(volume)
  if (isLimitedToTwoNodes(state, volume)) return connected

  return volume.status.replicas.filter(
    (replica) => connected.includes(replica) || isRetired(volume, replica),
  )
}

/** A resync's target sets its pace. `resync-rate` applies without the rate controller. */
function throttleOptions(bytesPerSecond: number | undefined): Record<string, string> {
  if (bytesPerSecond === undefined) return {}

  const rate = `${Math.min(Math.floor(bytesPerSecond / 1024), FASTEST_RESYNC_KIB_PER_SECOND)}k`
  return { 'disk.c-max-rate': rate, 'disk.resync-rate': rate }
}

/** An administrator has paused all of the volume's resyncs, or the one to this node is queued. */
function isCopyHeld({ status }: Volume, { node }: Replica): boolean {
  return status.resyncPaused === true || (status.resyncWaitingNodes?.includes(node) ?? false)
}

/** The token of the verification that nodes should run; empty once all have finished. */
function tokenOf({ finishedAt, operation }: VolumeVerification): string {
  return finishedAt === undefined ? operation : ''
}

function desiredPeer(state: StateView, volume: Volume, own: Replica, peer: Replica): DesiredPeer[] {
  const { drbdMinor: minor, drbdNodeId: nodeId, drbdPort: port, node, role } = peer
  if (node === own.node) return []
  if (nodeId === undefined || minor === undefined || port === undefined) return []

  // Leaving a peer out would make DRBD forget the blocks that it has missed.
  const record = state.nodes.get(node)
  const isUnusable = record && (!replicationProfileOf(record) || replicationAddressProblem(record))
  const isLeftOut =
    isExcluded(volume, node) ||
    isolatesTarget(volume, own.node, node) ||
    isUnprovenSource(volume, own.node, peer)

  const address =
    isUnusable || isRetired(volume, peer) || isReplaced(volume, node) || isLeftOut
      ? refusedAddress(state.nodes.get(own.node)?.status.replication?.address ?? '', nodeId)
      : record?.status.replication?.address

  return address === undefined ? [] : [{ node, nodeId, address, port, minor, role }]
}

/** Whether a node runs DRBD 9 while its only peer still runs 8.4, which derives its own secret. */
function isHalfUpgraded(
  state: StateView,
  hasQuorum: boolean,
  peers: readonly DesiredPeer[],
): boolean {
  const [peer] = peers
  if (!hasQuorum || peers.length !== 1 || !peer) return false
  return state.nodes.get(peer.node)?.status.replication?.quorum === false
}

/** An HMAC key that no node has, and that outlives CA rotations. */
export function lastingKeyOf(state: StateView): Buffer | string {
  const { privateKeyPem = '', rotated } = state.authority.get('ca') ?? {}
  return rotated ? Buffer.from(rotated.replicationKey, 'hex') : privateKeyPem
}

/** The shared secret that authenticates a volume's nodes; other nodes cannot derive it. */
function secretOf(state: StateView, volume: Volume): string {
  return createHmac('sha256', lastingKeyOf(state))
    .update(`drbd/${contentUidOf(volume)}`)
    .digest('hex')
    .slice(0, 32)
}

/**
 * One node starts a new volume's initial sync. The sync is skipped if all replicas start identical.
 * Only the coordinator knows that, so any doubt means a full sync.
 */
function firstSyncOf(
  state: StateView,
  volume: Volume,
  replica: Replica,
): DesiredReplication['firstSync'] {
  if (volume.status.initialized || firstReplica(volume) !== replica) return undefined
  return beginsEqual(state, volume) ? 'Skip' : 'Full'
}

function beginsEqual(state: StateView, volume: Volume): boolean {
  const { spec, status } = volume
  const copies = status.replicas.filter(isDiskful)
  if (copies.length === 1) return true
  if (status.move) return false

  const zeroed = readsAsZeros(state, volume)
  const from = sourceOf(volume)
  if (from === '') return zeroed

  const source = state.snapshots.get(from)
  if (!source?.status.moment?.replicasEqual) return false
  if (!copies.every((copy) => hasSnapshotCopy(source, copy))) return false
  return zeroed || spec.sizeBytes === source.status.sizeBytes
}

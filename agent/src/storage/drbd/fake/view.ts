/** Converts simulated DRBD state to the kernel state that the driver reads. */
import type { DesiredPeer } from '@keelson/shared/model'
import type { KernelPeer, KernelResource } from '../kernel/index.ts'
import { BLOCK_BYTES, dirtyBlockBytes } from './metadata.ts'
import {
  attachedMetadataOf,
  awaitsBitmap,
  type Fabric,
  ioSuspendReasons,
  type Link,
  linkBetween,
  type Member,
  nodeOf,
  peerOf,
  type ReplicaGroup,
} from './replica-group.ts'
import { isBusyTarget, outOfSyncBytes } from './sync.ts'

/** The resource as kernel events would describe it. */
export function toKernelResource(
  fabric: Fabric,
  group: ReplicaGroup,
  member: Member,
): KernelResource {
  const { config, quorum } = member
  const isDrbd9 = fabric.profile.kind === 'Full'
  return {
    name: config.name,
    role: member.primary ? 'Primary' : 'Secondary',
    suspended: ioSuspendReasons(group, member),
    forcesIoFailures: member.failsIo,
    device: {
      minor: config.minor,
      disk: diskStateOf(member),
      sizeBytes: attachedMetadataOf(member)?.sizeBytes ?? member.sizeBytes,
      quorum: isDrbd9 ? quorum : undefined,
      lowerPending: 0,
      upperPending: 0,
    },
    peers: config.replication.peers.map((peer) => viewPeer(fabric, group, member, peer)),
  }
}

function diskStateOf(member: Member): string {
  const state = attachedMetadataOf(member)?.state ?? 'Diskless'
  return state === 'UpToDate' && member.isUnproven ? 'Consistent' : state
}

function viewPeer(
  fabric: Fabric,
  group: ReplicaGroup,
  member: Member,
  desired: DesiredPeer,
): KernelPeer {
  const { node } = desired
  const isClient = desired.role !== 'Diskful'

  // The single peer of DRBD 8.4 has neither a name nor a node ID.
  const isDrbd9 = fabric.profile.kind === 'Full'
  const nodeId = isDrbd9 ? desired.nodeId : 0
  const name = isDrbd9 ? node : 'peer'
  const history = member.steppedDown.has(node) && { hasSteppedDown: true }
  const link = linkBetween(group, member, node)
  if (!link?.up) {
    return {
      ...history,
      isClient,
      nodeId,
      name,
      role: 'Unknown',
      disk: 'DUnknown',
      replication: 'Off',
      inFlight: 0,
      syncSuspended: member.pausedPeers.has(node) ? ['user'] : [],
      connection: member.standAlone.has(node) ? 'StandAlone' : 'Connecting',
      outOfSyncBytes: dirtyBlockBytes(attachedMetadataOf(member)?.dirt.get(node)),
    }
  }

  const peer = peerOf(link, member)
  const areBothDiskful = member.volume && peer.volume

  // Approximates DRBD's counters by the writes that either end has issued or must yet acknowledge.
  const pendingWrites = [...group.writes].filter(({ primary, waiting }) =>
    [member, peer].some((end) => end === primary || waiting.has(end)),
  )

  return {
    ...history,
    isClient,
    nodeId,
    name,
    connection: 'Connected',
    role: peer.primary ? 'Primary' : 'Secondary',
    disk: diskStateOf(peer),
    replication: replicationOf(group, link, member),
    syncSuspended: [
      ...(member.pausedPeers.has(node) ? ['user'] : []),
      ...(peer.pausedPeers.has(nodeOf(member)) || isBusyTarget(group, link, peer) ? ['peer'] : []),
      ...(link.sync && !link.sync.running ? ['dependency'] : []),
    ],
    outOfSyncBytes: areBothDiskful ? markedBytes(fabric, group, link) : 0,
    inFlight: pendingWrites.length,
  }
}

/** DRBD does not count a write as out of sync while it is in flight. */
function markedBytes(fabric: Fabric, group: ReplicaGroup, link: Link): number {
  const inFlight = [...group.writes].filter(({ sent }) => link.ends.every((end) => sent?.has(end)))
  const inFlightBytes = link.sync ? 0 : inFlight.length * BLOCK_BYTES
  return Math.max(0, outOfSyncBytes(fabric, link) - inFlightBytes)
}

function replicationOf(group: ReplicaGroup, { sync, verify, ends }: Link, member: Member): string {
  if (verify) return ends[0] === member ? 'VerifyS' : 'VerifyT'
  if (!sync) return 'Established'

  const isSource = sync.source === member
  if (awaitsBitmap(group, sync.target)) return isSource ? 'WFBitMapS' : 'WFBitMapT'
  if (sync.running) return isSource ? 'SyncSource' : 'SyncTarget'
  return isSource ? 'PausedSyncS' : 'PausedSyncT'
}

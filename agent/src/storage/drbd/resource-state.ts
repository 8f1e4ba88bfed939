/** Builds the state of each managed DRBD resource for the rest of the agent. */
import type { PeerState } from '@keelson/shared/model'
import { devicePathOf } from '../pools/index.ts'
import type { DrbdContext } from './context.ts'
import type { ResourceState } from './driver.ts'
import { hasLeftoverMarks, type KernelResource } from './kernel/index.ts'
import { findPeersWithFailedWrites } from './lost-partner.ts'
import { findPeer } from './plan.ts'
import { copiesOf } from './quorum-setting.ts'
import type { ResourceRecord } from './records.ts'
import { findUnconfirmedTargets, findUnmarkedPeers } from './skipped-writes.ts'

/** The inputs of `listResources`. */
export interface ListSources {
  readonly records: Pick<DrbdContext['records'], 'all'>
  readonly watch: Pick<DrbdContext['watch'], 'find'>
  readonly deviceDirectory: string
  readonly reconnecting?: ReadonlySet<string>
}

const STANDALONE_PEER: Omit<PeerState, 'node'> = {
  connection: 'StandAlone',
  role: 'Unknown',
  disk: 'DUnknown',
  replication: 'Off',
  outOfSyncBytes: 0,
}

/**
 * The state of every DRBD resource that this agent manages, by volume UID. While the agent itself
 * is reconnecting a resource, its StandAlone peers are shown as Connecting.
 */
export function listResources(sources: ListSources): ReadonlyMap<string, ResourceState> {
  const { records, watch, deviceDirectory, reconnecting } = sources
  const states = records.all().map((record) => {
    const devicePath = devicePathOf(deviceDirectory, record.name)
    const state = stateOf(record, watch.find(record.name), devicePath)
    if (!reconnecting?.has(record.uid)) return [record.uid, state] as const

    return [record.uid, { ...state, peers: state.peers.map(asConnecting) }] as const
  })

  return new Map(states)
}

/**
 * Shows a StandAlone peer as Connecting, for use while the agent itself sets up the connection. The
 * coordinator would take StandAlone to mean that DRBD has refused the peer, as after a split brain.
 */
export function asConnecting(peer: PeerState): PeerState {
  return peer.connection === 'StandAlone' ? { ...peer, connection: 'Connecting' } : peer
}

/** Combines a resource's stored record with its kernel state, which is undefined while down. */
function stateOf(
  record: ResourceRecord,
  kernel: KernelResource | undefined,
  devicePath: string,
): ResourceState {
  const { uid, name, minor, configHash, verifyToken } = record
  const device = kernel?.device
  const copies = copiesOf(record.quorum)
  return {
    uid,
    name,
    minor,
    configHash,
    verifyToken,
    ...(record.needsHandshake && { needsHandshake: true }),
    ...(record.lacksOwnData && { lacksOwnData: true }),
    ...(record.isPreparing && { isPreparing: true }),
    ...(copies > 0 && { copies }),
    devicePath,
    kernelDevice: `/dev/drbd${minor}`,
    sizeBytes: device?.sizeBytes ?? record.sizeBytes,
    role: kernel?.role ?? 'Secondary',
    disk: device?.disk ?? 'Unconfigured',
    suspended: kernel?.suspended ?? [],
    ...(device?.quorum === undefined ? {} : { quorum: device.quorum }),
    peers: kernel === undefined ? [] : peersOf(record, kernel),
  }
}

/** The state of each configured peer. A peer that the kernel does not list is StandAlone. */
function peersOf(record: ResourceRecord, kernel: KernelResource): PeerState[] {
  const unconfirmedTargets = [
    ...findUnconfirmedTargets(record, kernel),
    ...findUnmarkedPeers(record, kernel),
    ...findPeersWithFailedWrites(record, kernel),
  ]

  return record.peers.map(({ node, nodeId }) => {
    const peer = findPeer(kernel, nodeId)
    if (peer === undefined) return { node, ...STANDALONE_PEER }

    const { connection, role, disk, replication } = peer
    const outOfSyncBytes = hasLeftoverMarks(kernel, peer) ? 0 : peer.outOfSyncBytes
    const state = { node, connection, role, disk, replication, outOfSyncBytes }

    // DRBD is done with this peer, but it may lack writes. To the coordinator, its resync goes on.
    const looksSynced = disk === 'UpToDate' && replication === 'Established'
    const isUnconfirmed = looksSynced && unconfirmedTargets.includes(nodeId)
    return isUnconfirmed ? { ...state, disk: 'Inconsistent', replication: 'SyncSource' } : state
  })
}

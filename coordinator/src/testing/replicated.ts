/** Builds DRBD status reports for tests without an agent. */
import type {
  DesiredPeer,
  DesiredReplica,
  DesiredReplication,
  NodeReplication,
  ObservedReplica,
  PeerState,
  ReplicationState,
} from '@keelson/shared/model'

/** What a node with this major version of DRBD says of itself. */
export function drbdOf(node: string, major: 8 | 9): NodeReplication {
  const isOld = major === 8
  return {
    address: `address of ${node}`,
    moduleVersion: isOld ? '8.4.11' : '9.2.19',
    toolsVersion: '9.22.0',
    maximumReplicas: isOld ? 2 : 8,
    quorum: !isOld,
    limits: isOld ? ['the module connects two hosts'] : [],
  }
}

/** Deviations from a healthy replica. */
export interface ReplicationFaults {
  readonly disk?: string
  readonly role?: string
  /** Peers that are not reached, with the bytes that differ. */
  readonly apart?: ReadonlyMap<string, number>
  /** The peer that data comes from, with the bytes to come. */
  readonly syncing?: readonly [node: string, bytes: number]
  /** The peer that gets its data from here, with the bytes to go. */
  readonly filling?: readonly [node: string, bytes: number]
  /** The peer for which blocks are marked out of sync without a resync, with their bytes. */
  readonly marked?: readonly [node: string, bytes: number] | undefined
  readonly connection?: string
  /** Reported only while the node is told to use quorum. */
  readonly quorum?: boolean
  /** Why I/O is suspended. */
  readonly suspended?: readonly string[]
}

/** The reserved addresses that the coordinator gives to a peer that must not be reached. */
const PLACEHOLDER_ADDRESS = /^(203\.0\.113\.|100::)/

/** Whether a node with this configuration accepts a connection from the peer. */
export function acceptsPeer({ peers }: DesiredReplication, node: string): boolean {
  return peers.some((peer) => peer.node === node && !PLACEHOLDER_ADDRESS.test(peer.address))
}

/**
 * The state that a node reports for a replicated device in its desired state; undefined without
 * one.
 */
export function replicationState(
  { replication, role }: DesiredReplica,
  faults: ReplicationFaults = {},
): ReplicationState | undefined {
  if (!replication) return undefined

  const { copies, parked, primary } = replication
  const ownDisk = role !== 'Diskful' ? 'Diskless' : parked ? 'Unconfigured' : 'UpToDate'
  const disk = faults.disk ?? (faults.syncing ? 'Inconsistent' : ownDisk)
  const peers = replication.peers.map((peer) => peerState(replication, peer, faults))

  const quorum = faults.quorum ?? countUpToDate({ disk, peers }) >= (copies ?? 0)
  return {
    role: faults.role ?? (primary ? 'Primary' : 'Secondary'),
    disk,
    suspended: faults.suspended ?? [],
    ...(replication.quorum && !parked && { quorum }),
    peers,
  }
}

function peerState(
  replication: DesiredReplication,
  { node, role }: DesiredPeer,
  { apart, connection = 'Connecting', filling, marked, syncing }: ReplicationFaults,
): PeerState {
  const missing = apart?.get(node) ?? (acceptsPeer(replication, node) ? undefined : 0)
  const unknown = { role: 'Unknown', disk: 'DUnknown', replication: 'Off' }
  if (missing !== undefined) return { node, connection, ...unknown, outOfSyncBytes: missing }

  const isSource = syncing?.[0] === node
  const isTarget = filling?.[0] === node
  const [, outOfSyncBytes] = (isSource ? syncing : isTarget ? filling : undefined) ?? [node, 0]
  const copies = replication.syncPaused ? 'PausedSync' : 'Sync'
  const end = replication.syncPaused ? ['T', 'S'] : ['Target', 'Source']
  return {
    node,
    connection: 'Connected',
    role: 'Secondary',
    disk: role !== 'Diskful' ? 'Diskless' : isTarget ? 'Inconsistent' : 'UpToDate',
    replication: isSource || isTarget ? `${copies}${end[isSource ? 0 : 1]}` : 'Established',
    outOfSyncBytes: marked?.[0] === node ? marked[1] : outOfSyncBytes,
  }
}

function countUpToDate({ disk, peers }: Pick<ReplicationState, 'disk' | 'peers'>): number {
  return [disk, ...peers.map((peer) => peer.disk)].filter((one) => one === 'UpToDate').length
}

/** What an agent that has applied this configuration adds to its report of that state. */
export function appliedEpoch(
  { copies = 0, epoch = 0, parked, quorum }: DesiredReplication,
  state: ReplicationState | undefined,
): Pick<ObservedReplica, 'configured' | 'copies' | 'epoch'> {
  // DRBD 9 lets a running primary keep its quorum if it is told to require more disks than it has.
  const isWriting = quorum && state?.role === 'Primary' && state.quorum !== false
  const configured = !isWriting || countUpToDate(state) >= copies
  return { epoch, configured, copies: parked ? 0 : copies }
}

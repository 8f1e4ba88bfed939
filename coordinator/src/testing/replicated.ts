/** Builds DRBD status reports for tests without an agent. */
import type {
  DesiredReplica,
  NodeReplication,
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
  readonly quorum?: boolean
  /** Why I/O is suspended. */
  readonly suspended?: readonly string[]
}

/**
 * The state that a node reports for a replicated device in its desired state; undefined without
 * one.
 */
export function replicationState(
  { replication, role }: DesiredReplica,
  {
    apart = new Map(),
    connection = 'Connecting',
    filling,
    syncing,
    ...flaws
  }: ReplicationFaults = {},
): ReplicationState | undefined {
  if (!replication) return undefined

  const disk = role !== 'Diskful' ? 'Diskless' : replication.parked ? 'Unconfigured' : 'UpToDate'
  return {
    role: flaws.role ?? (replication.primary ? 'Primary' : 'Secondary'),
    disk: flaws.disk ?? (syncing ? 'Inconsistent' : disk),
    suspended: flaws.suspended ?? [],
    ...(flaws.quorum !== undefined && { quorum: flaws.quorum }),
    peers: replication.peers.map((peer): PeerState => {
      const { node } = peer
      const unknown = { role: 'Unknown', disk: 'DUnknown', replication: 'Off' }
      const missing = apart.get(node)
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
        disk: peer.role !== 'Diskful' ? 'Diskless' : isTarget ? 'Inconsistent' : 'UpToDate',
        replication: isSource || isTarget ? `${copies}${end[isSource ? 0 : 1]}` : 'Established',
        outOfSyncBytes: flaws.marked?.[0] === node ? flaws.marked[1] : outOfSyncBytes,
      }
    }),
  }
}

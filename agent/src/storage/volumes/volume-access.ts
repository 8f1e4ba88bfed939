/** Derives whether each volume can be used on this node, for drivers such as the VM driver. */

import {
  type DesiredReplica,
  type DesiredState,
  isLinked,
  type ObservedReplica,
} from '@keelson/shared/model'
import type { LocalVolumeAccess, PeerVerdict } from '../../reconcile/index.ts'
import type { ReplicationDriver } from '../drbd/index.ts'

/** The access state of each desired volume; `observed` is by UID. */
export function volumeAccessByName(
  desired: DesiredState | undefined,
  observed: ReadonlyMap<string, ObservedReplica>,
): ReadonlyMap<string, LocalVolumeAccess> {
  const present = desired?.replicas.filter(({ intent }) => intent === 'Present') ?? []
  const access = new Map<string, LocalVolumeAccess>(
    present.map((replica) => {
      const status = observed.get(replica.volumeUid)
      const isUsable = replica.replication
        ? status?.replication?.role === 'Primary'
        : status?.phase === 'Ready'

      const peerVerdict = peerVerdictOf(replica, status)

      // A detached replica may be stale, so no VM may start on it before its demotion.
      const awaitsDemotion = isUsable && replica.replication?.primary === false
      const isSecondary = status?.replication?.role === 'Secondary' || awaitsDemotion
      const needsQuorum = replica.replication?.quorum === true
      const sizeBytes = status?.sizeBytes ?? 0
      return [replica.volume, { peerVerdict, isUsable, isSecondary, needsQuorum, sizeBytes }]
    }),
  )

  // A replica that was replaced while this node was away is stale, but can still be Primary.
  for (const { drbdNodeId, role, volume } of desired?.replicas ?? []) {
    if (drbdNodeId === undefined || access.has(volume)) continue

    access.set(volume, { ...BEING_REMOVED, isReplaced: role === 'Diskful' })
  }

  return access
}

const BEING_REMOVED: LocalVolumeAccess = {
  peerVerdict: 'Given',
  isUsable: false,
  isSecondary: true,
  sizeBytes: 0,
}

/** Whether the peers permit local use: by quorum if enabled, otherwise by all being connected. */
function peerVerdictOf(
  { replication }: DesiredReplica,
  status: ObservedReplica | undefined,
): PeerVerdict {
  if (!replication) return 'Given'

  const { peers = [], quorum } = status?.replication ?? {}
  if (replication.quorum && quorum !== undefined) return quorum ? 'Given' : 'Refused'

  const connectedNodes = new Set(peers.filter(isLinked).map(({ node }) => node))
  return replication.peers.every(({ node }) => connectedNodes.has(node)) ? 'Given' : 'Unknown'
}

/**
 * Finds a DRBD volume among `volumes` that the kernel does not show as connected to a primary on
 * `node`. After even a brief link failure, DRBD demotes a migration's target and fails its I/O.
 */
export async function findDisconnectedVolume(
  desired: DesiredState | undefined,
  driver: Pick<ReplicationDriver, 'read'> | undefined,
  volumes: readonly string[],
  node: string,
): Promise<string | undefined> {
  const replicas = desired?.replicas.filter(
    (replica) => replica.replication && volumes.includes(replica.volume),
  )

  const states = await Promise.all((replicas ?? []).map(({ volumeUid }) => driver?.read(volumeUid)))
  const reachesPrimary = (index: number) =>
    states[index]?.peers.some(
      (peer) => peer.node === node && isLinked(peer) && peer.role !== 'Secondary',
    )

  return replicas?.find((_, index) => !reachesPrimary(index))?.volume
}

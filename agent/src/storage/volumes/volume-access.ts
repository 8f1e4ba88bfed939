/** Derives whether each volume can be used on this node, for drivers such as the VM driver. */

import {
  type DesiredReplica,
  type DesiredState,
  isLinked,
  type ObservedReplica,
} from '@keelson/shared/model'
import type { LocalVolumeAccess, PeerVerdict } from '../../reconcile/index.ts'
import type { ReplicationDriver } from '../drbd/index.ts'

/**
 * Returns, by volume name, whether each volume can be written on this node and whether its DRBD
 * peers permit that. Drivers such as the VM driver use this. `observed` is keyed by volume UID.
 */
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

      // A replica that is still Primary after the volume was detached from this node may be stale.
      // It already counts as Secondary, so that no VM starts on it.
      const awaitsDemotion = isUsable && replica.replication?.primary === false
      const isSecondary = status?.replication?.role === 'Secondary' || awaitsDemotion
      const needsQuorum = replica.replication?.quorum === true
      const sizeBytes = status?.sizeBytes ?? 0
      return [replica.volume, { peerVerdict, isUsable, isSecondary, needsQuorum, sizeBytes }]
    }),
  )

  // Mark the DRBD replicas that are being removed as unusable. A replica that was replaced while
  // this node was unreachable has stale data, but can still be Primary.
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

/**
 * Whether a volume's DRBD peers permit its use on this node. With quorum, permission is Given or
 * Refused by the quorum state. Without, it is Given if all peers are connected, and else Unknown.
 */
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
 * Returns the name of the first DRBD volume among `volumes` that is not connected to a Primary on
 * `node`, or undefined if all are. A live migration needs this check: after even a brief link
 * failure, DRBD demotes the migration's target and fails its I/O.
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

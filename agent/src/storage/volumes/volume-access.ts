/** Derives whether each volume can be used on this node, for drivers such as the VM driver. */

import {
  type DesiredReplica,
  type DesiredState,
  isLinked,
  type ObservedReplica,
  type PeerState,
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
  const stays = ({ intent, replication }: DesiredReplica): boolean =>
    intent === 'Present' && !replication?.parked

  const present = desired?.replicas.filter(stays) ?? []
  const access = new Map<string, LocalVolumeAccess>(
    present.map((replica) => [replica.volume, accessOf(replica, observed.get(replica.volumeUid))]),
  )

  // Mark the DRBD replicas that are retired or being removed as unusable. A replica that was
  // replaced while this node was unreachable has stale data, but can still be Primary.
  for (const { drbdNodeId, role, volume } of desired?.replicas ?? []) {
    const usesDrbd = drbdNodeId !== undefined
    const isBeingRemoved = !access.has(volume)
    if (usesDrbd && isBeingRemoved) {
      // Only a replica with data counts as replaced, not a diskless client or a tiebreaker.
      access.set(volume, { ...BEING_REMOVED, isReplaced: role === 'Diskful' })
    }
  }

  return access
}

/**
 * Describes whether one replica can be written on this node. A DRBD replica is usable while it is
 * Primary, and an unreplicated volume while it is Ready.
 */
function accessOf(replica: DesiredReplica, status: ObservedReplica | undefined): LocalVolumeAccess {
  const drbdRole = status?.replication?.role
  const isUsable = replica.replication ? drbdRole === 'Primary' : status?.phase === 'Ready'

  // A replica that is still Primary after the volume was detached from this node may be stale.
  // It already counts as Secondary, so that no VM starts on it.
  const awaitsDemotion = isUsable && replica.replication?.primary === false
  return {
    peerVerdict: peerVerdictOf(replica, status),
    isUsable,
    isSecondary: drbdRole === 'Secondary' || awaitsDemotion,
    needsQuorum: replica.replication?.quorum === true,
    isReplicated: replica.replication !== undefined,
    sizeBytes: status?.sizeBytes ?? 0,
  }
}

const BEING_REMOVED: LocalVolumeAccess = {
  peerVerdict: 'Given',
  isUsable: false,
  isSecondary: true,
  sizeBytes: 0,
}

/**
 * Returns whether a volume's DRBD peers permit its use on this node:
 *
 * - `Given`: the volume needs no quorum, or this node has it.
 * - `Refused`: the volume needs quorum, and this node lacks it.
 * - `Unknown`: the volume needs quorum, and DRBD has not reported it.
 */
function peerVerdictOf(
  { replication }: DesiredReplica,
  status: ObservedReplica | undefined,
): PeerVerdict {
  if (!replication?.quorum) return 'Given'

  const hasQuorum = status?.replication?.quorum
  if (hasQuorum === undefined) return 'Unknown'
  return hasQuorum ? 'Given' : 'Refused'
}

/**
 * Says which of the DRBD `volumes` does not replicate to a Primary on `node`, and why. Undefined if
 * all do. A live migration needs this check: after even a brief link failure, DRBD demotes the
 * migration's target and fails its I/O.
 */
export async function describeDisconnectedVolume(
  desired: DesiredState | undefined,
  driver: Pick<ReplicationDriver, 'read'> | undefined,
  volumes: readonly string[],
  node: string,
): Promise<string | undefined> {
  const replicas = (desired?.replicas ?? []).filter(
    (replica) => replica.replication && volumes.includes(replica.volume),
  )

  const reasons = await Promise.all(
    replicas.map(async (replica) => {
      const state = await driver?.read(replica.volumeUid)
      return whyNotReplicatedTo(node, replica, state?.peers.filter(isLinked) ?? [])
    }),
  )

  return reasons.find((reason) => reason !== undefined)
}

/** Why this node's writes may not reach a Primary on `target`, given the `connected` peers. */
function whyNotReplicatedTo(
  target: string,
  { replication, role, volume }: DesiredReplica,
  connected: readonly Pick<PeerState, 'node' | 'role'>[],
): string | undefined {
  const diskfulNodes = (replication?.peers ?? [])
    .filter((peer) => peer.role === 'Diskful')
    .map(({ node }) => node)

  // A diskless target may read from any replica, so every replica must receive this node's writes.
  // A connection to that target proves nothing, and an agent of 0.5.0 makes none.
  const areBothDiskless = role !== 'Diskful' && !diskfulNodes.includes(target)
  if (areBothDiskless) {
    const missing = diskfulNodes.find((node) => !connected.some((peer) => peer.node === node))
    return missing && `volume ${volume} is not connected to its replica on ${missing}`
  }

  const reachesPrimary = connected.some((peer) => peer.node === target && peer.role !== 'Secondary')
  if (reachesPrimary) return undefined

  return `volume ${volume} is not connected to ${target}, or not primary there`
}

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
    present.map((wanted) => {
      const seen = observed.get(wanted.volumeUid)
      const isUsable = wanted.replication
        ? seen?.replication?.role === 'Primary'
        : seen?.phase === 'Ready'

      const peerVerdict = consentOf(wanted, seen)

      // A detached replica may be stale, so no VM may start on it before its demotion.
      const awaitsDemotion = isUsable && wanted.replication?.primary === false
      const isSecondary = seen?.replication?.role === 'Secondary' || awaitsDemotion
      const needsQuorum = wanted.replication?.quorum === true
      const sizeBytes = seen?.sizeBytes ?? 0
      return [wanted.volume, { peerVerdict, isUsable, isSecondary, needsQuorum, sizeBytes }]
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

function consentOf(
  { replication }: DesiredReplica,
  seen: ObservedReplica | undefined,
): PeerVerdict {
  if (!replication) return 'Given'

  const { peers = [], quorum } = seen?.replication ?? {}
  if (replication.quorum && quorum !== undefined) return quorum ? 'Given' : 'Refused'

  const linked = new Set(peers.filter(isLinked).map(({ node }) => node))
  return replication.peers.every(({ node }) => linked.has(node)) ? 'Given' : 'Unknown'
}

/**
 * A replicated one of `volumes` that is not connected to a primary on `node`, as the kernel says
 * now. After even a brief link failure, DRBD demotes a migration's target and fails its I/O.
 */
export async function findDisconnectedVolume(
  desired: DesiredState | undefined,
  driver: Pick<ReplicationDriver, 'read'> | undefined,
  volumes: readonly string[],
  node: string,
): Promise<string | undefined> {
  const asked = desired?.replicas.filter((one) => one.replication && volumes.includes(one.volume))
  const seen = await Promise.all((asked ?? []).map(({ volumeUid }) => driver?.read(volumeUid)))
  const reaches = (at: number) =>
    seen[at]?.peers.some((one) => one.node === node && isLinked(one) && one.role !== 'Secondary')

  return asked?.find((_, at) => !reaches(at))?.volume
}

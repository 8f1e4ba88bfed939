/**
 * Keeps `status.soleCopies`, the writers whose writes may be on too few disks. An entry is stored
 * before its node may write that way. While there is one, some entry accounts for every write.
 */
import {
  isDiskful,
  isRetired,
  type PossibleWriter,
  type Replica,
  type SoleCopy,
  type SoleCopyStage,
  type Volume,
} from '@keelson/shared/model'
import {
  dataReplicas,
  isLimitedToTwoNodes,
  MINIMUM_COPIES,
  type StateView,
  waitsForPartner,
  writesAloneByDesign,
} from '../../../state/index.ts'
import { inSyncWith } from './current-replicas.ts'
import { retiredReplicas } from './retirement.ts'
import { findReplica, unlessEmpty, withStatus } from './status.ts'
import { activeWriters } from './writers.ts'

/** The entry of a node. */
export function findSoleCopy({ status }: Volume, node: string): SoleCopy | undefined {
  return status.soleCopies?.find((copy) => copy.node === node)
}

/** Whether the node completes no write without the others' disks: in a pair, or as one of two. */
export function needsEveryDisk(volume: Volume, node: string): boolean {
  const diskCount = dataReplicas(volume).length + (volume.status.retiredNodes?.length ?? 0)
  const isPair = diskCount === MINIMUM_COPIES && !findSoleCopy(volume, node)
  return isPair || waitsForPartner(volume, node)
}

/** Adds an entry, or replaces that of its node. */
export function withSoleCopy(volume: Volume, copy: SoleCopy): Volume {
  const others = withoutSoleCopy(volume, copy.node).status.soleCopies ?? []
  const soleCopies = [...others, copy].sort((a, b) => (a.node < b.node ? -1 : 1))
  return withStatus(volume, { soleCopies })
}

/** Removes the entry of a node. */
export function withoutSoleCopy(volume: Volume, node: string): Volume {
  const soleCopies = volume.status.soleCopies?.filter((copy) => copy.node !== node) ?? []
  return withStatus(volume, { soleCopies: unlessEmpty(soleCopies) })
}

/** A new entry for the replica's node. */
export function soleCopyOn(replica: Replica, stage: SoleCopyStage, now: number): SoleCopy {
  // A secondary whose disk has failed is confirmed on its peers' data, and is no holder itself.
  const hasDisk = isDiskful(replica) && replica.replication?.disk !== 'Diskless'
  const hasData = hasDisk && !hasLostDisk(replica)
  return { node: replica.node, grantedAt: now, stage, ...(!hasData && { remote: true }) }
}

/** Whether a primary with a data replica depends on its peers' disks. */
export function hasLostDisk(replica: Replica): boolean {
  const { disk, role } = replica.replication ?? {}
  return isDiskful(replica) && role === 'Primary' && disk !== 'UpToDate'
}

/** Records that any one replica may have the newest data, so that all have to be compared. */
export function withUnknownWriter(volume: Volume, now: number): Volume {
  // A lost disk can never be compared. Only a remote writer may have used it without another.
  const { retiredNodes, soleCopies = [] } = volume.status
  const comparable = soleCopies.some(({ remote }) => remote)
    ? retiredNodes
    : unlessEmpty(retiredReplicas(volume).map(({ node }) => node))

  const unknown: SoleCopy = { node: '', grantedAt: now, stage: 'Guarded', remote: true }
  return withSoleCopy(withStatus(volume, { retiredNodes: comparable }), unknown)
}

/** Whether DRBD on the node holds back every write until enough disks have it, if told to. */
export function canEnforceCopies(state: StateView, volume: Volume, writer: Replica): boolean {
  // A primary without a disk borrows quorum from any peer. A diskless peer also lets one with a
  // disk keep its quorum, because DRBD takes it for a tiebreaker.
  const hasClient = volume.status.replicas.some(
    (replica) => !isDiskful(replica) && replica.phase !== 'Deleting',
  )
  if (hasClient || hasLostDisk(writer)) return false

  // Protocol A acknowledges a write before it has left the node.
  if (state.classes.get(volume.spec.storageClass)?.spec.replication?.protocol === 'A') return false

  if (writesAloneByDesign(state, volume)) return false

  // On DRBD 8.4, a change of the peer lifts the freeze, and a retired peer may yet rejoin.
  const hasRetiredPeer = volume.status.replicas.some((replica) => isRetired(volume, replica))
  if (hasRetiredPeer && isLimitedToTwoNodes(state, volume)) return false

  // An agent of 0.5.0 does not report the number, and counts votes instead of disks.
  return writer.enforcedCopies !== undefined
}

/** Lists a node that has just been proven to read current data, if its writes need an entry. */
export function afterConfirmation(
  state: StateView,
  volume: Volume,
  writer: Replica,
  now: number,
): Volume {
  if (!volume.status.soleCopies && canEnforceCopies(state, volume, writer)) return volume

  // It has or reaches every write, so its entry accounts for those of the earlier writers.
  const soleCopies = activeWriters(volume).flatMap(({ node }) => {
    const replica = findReplica(volume, node)
    return findSoleCopy(volume, node) ?? (replica ? soleCopyOn(replica, 'Guarded', now) : [])
  })

  return withStatus(volume, { soleCopies })
}

/** Keeps the entry of a writer that has acknowledged its detach useful without that writer. */
export function afterRelease(
  state: StateView,
  volume: Volume,
  { isUnconfirmed, node, stage }: PossibleWriter,
  now: number,
): Volume {
  const copy = findSoleCopy(volume, node)
  const replica = findReplica(volume, node)
  if (!copy || !replica) return volume
  if (!copy.remote) return withSoleCopy(volume, { ...copy, stage: 'Guarded' })

  // Only the writer knows which replicas have its writes, and its client is about to be deleted.
  const knowsItsWrites = stage === 'Detaching' && !isUnconfirmed
  const holder = inSyncWith(state, volume, replica).find((other) => other.node !== node)
  if (!knowsItsWrites || !holder) return volume

  const heir = findSoleCopy(volume, holder.node) ?? soleCopyOn(holder, 'Guarded', now)
  return withSoleCopy(withoutSoleCopy(volume, node), heir)
}

/** Makes one replica the valid copy, because an administrator has given up all other writes. */
export function acceptAsCurrent(
  volume: Volume,
  replica: Replica,
  stage: SoleCopyStage,
  now: number,
): Volume {
  return withStatus(volume, { soleCopies: [{ node: replica.node, grantedAt: now, stage }] })
}

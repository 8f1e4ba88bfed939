/**
 * Decides when a writer may continue without quorum, and when it has to require quorum again. Any
 * confirmed writer could be granted that safely; the waits here only prefer two disks to one.
 */

import {
  isDiskful,
  type PossibleWriter,
  type Replica,
  type SoleCopy,
  type SoleCopyStage,
  type Volume,
} from '@keelson/shared/model'
import {
  dataReplicas,
  isExcluded,
  isLimitedToTwoNodes,
  type StateView,
  usualCopies,
  wantedCopies,
  writesAloneByDesign,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { findUnconfirmingSource } from './completion.ts'
import { isConnected } from './connections.ts'
import { countCompleteDisks, hasUsableData, inSyncWith } from './current-replicas.ts'
import { hasApplied, isReporting } from './epochs.ts'
import {
  canEnforceCopies,
  findSoleCopy,
  hasLostDisk,
  needsEveryDisk,
  soleCopyOn,
  withSoleCopy,
} from './sole-copies.ts'
import { findReplica, withStatus } from './status.ts'
import { connectedPeerOf } from './unreachable-node.ts'
import { activeWriters } from './writers.ts'

/** How long a writer waits for peers that are online. A VM restarts beside them sooner. */
const PEER_PATIENCE_MS = 60_000

/** How long a node that is not primary yet gives its connections to come up. */
const CONNECT_PATIENCE_MS = 10_000

/**
 * Has the other replicas refuse the target of a migration for as long as the source may write
 * without it. A replica adopts the data generation of any primary that connects to it, so it would
 * return to the target's, although it has newer writes.
 */
export function isolateTarget(state: StateView, volume: Volume, now: number): Volume {
  const { dualPrimary } = volume.status
  if (!dualPrimary?.primaries) return volume

  const { isolatedNode: previous, ...rest } = dualPrimary
  const isolatedNode = targetToIsolate(state, volume, now)
  if (isolatedNode === previous) return volume

  return withStatus(volume, { dualPrimary: { ...rest, ...(isolatedNode && { isolatedNode }) } })
}

function targetToIsolate(state: StateView, volume: Volume, now: number): string | undefined {
  if (writesAloneByDesign(state, volume) || thirdReplicas(volume).length === 0) return undefined

  const source = activeWriters(volume).find((writer) => {
    // A source without a disk borrows the target's quorum, for which the target needs its peers.
    const { remote, stage } = findSoleCopy(volume, writer.node) ?? {}
    if (stage === 'Alone' || (stage === 'Ending' && !remote)) return true

    const replica = findReplica(volume, writer.node)
    return replica && !writer.isUnconfirmed && mayWriteAlone(state, volume, writer, replica, now)
  })

  return source && volume.status.dualPrimary?.primaries?.find((node) => node !== source.node)
}

function thirdReplicas(volume: Volume): readonly Replica[] {
  const primaries = volume.status.dualPrimary?.primaries
  return primaries ? dataReplicas(volume).filter(({ node }) => !primaries.includes(node)) : []
}

/** Whether a replica that gets the source's writes may still accept the target. */
function awaitsIsolation(state: StateView, volume: Volume, source: Replica): boolean {
  const isGranted = findSoleCopy(volume, source.node)?.stage === 'Alone'
  if (isGranted || volume.status.dualPrimary?.isolatedNode === undefined) return false

  return thirdReplicas(volume).some(
    (replica) =>
      isOnline(state, replica.node) &&
      isConnected(source, replica.node) &&
      !hasApplied(state, replica),
  )
}

/** Adds or updates the sole copy of each writer. */
export function updateGrants(state: StateView, original: Volume, now: number): Volume {
  let volume = original
  for (const writer of activeWriters(original)) {
    const replica = findReplica(volume, writer.node)
    if (!replica || writer.stage === 'Replaced' || replica.phase === 'Deleting') continue

    const copy = nextSoleCopy(state, volume, writer, replica, now)
    if (copy) volume = withSoleCopy(volume, copy)
  }

  const isFirstEntry = volume.status.soleCopies && !original.status.soleCopies
  return isFirstEntry ? withEveryWriterListed(volume, now) : volume
}

/**
 * Entries replace the count of disks as proof, so they have to account for a second primary's
 * writes too, even if it is unconfirmed. Otherwise the listed node would be current without them.
 */
function withEveryWriterListed(original: Volume, now: number): Volume {
  let volume = original
  for (const { node } of activeWriters(original)) {
    const replica = findReplica(volume, node)
    if (!replica || findSoleCopy(volume, node) || needsEveryDisk(volume, node)) continue

    volume = withSoleCopy(volume, soleCopyOn(replica, 'Guarded', now))
  }

  return volume
}

function nextSoleCopy(
  state: StateView,
  volume: Volume,
  writer: PossibleWriter,
  replica: Replica,
  now: number,
): SoleCopy | undefined {
  const previous = findSoleCopy(volume, writer.node)

  // An entry says that its node has every earlier write, which an unconfirmed one may lack.
  if (writer.isUnconfirmed) return previous

  const isAlone =
    mayWriteAlone(state, volume, writer, replica, now) && !awaitsIsolation(state, volume, replica)
  if (!previous && !isAlone && canEnforceCopies(state, volume, replica)) return undefined

  const { remote: _, ...copy } = previous ?? soleCopyOn(replica, 'Guarded', now)
  const stage = isAlone ? 'Alone' : stageWithQuorum(state, replica, copy.stage)
  return { ...copy, stage, ...(isRemote(state, volume, replica, previous) && { remote: true }) }
}

function stageWithQuorum(state: StateView, replica: Replica, stage: SoleCopyStage): SoleCopyStage {
  if (stage === 'Alone') return 'Ending'
  return stage === 'Ending' && !hasApplied(state, replica) ? 'Ending' : 'Guarded'
}

/** Whether the writer's writes are on its peers' disks rather than on its own. */
function isRemote(
  state: StateView,
  volume: Volume,
  replica: Replica,
  previous: SoleCopy | undefined,
): boolean {
  if (!isDiskful(replica)) return true

  // Only a primary's report tells. After a reboot, a disk that had failed can look UpToDate.
  if (replica.replication?.role !== 'Primary') return previous?.remote === true
  if (!hasLostDisk(replica)) return false

  // A sole copy that has failed stays the sole copy, unless a peer has caught up with it.
  return !previous || previous.remote === true || inSyncWith(state, volume, replica).length > 0
}

function mayWriteAlone(
  state: StateView,
  volume: Volume,
  writer: PossibleWriter,
  replica: Replica,
  now: number,
): boolean {
  if (writesAloneByDesign(state, volume)) return true

  const stage = findSoleCopy(volume, writer.node)?.stage
  if (!isReporting(state, replica)) return stage === 'Alone'

  // The valid copy cannot be one that is being discarded. That order unfreezes the node anyway.
  if (volume.status.discardingNode === writer.node && stage !== 'Alone') return false
  if (!mayLeaveSecondPrimary(state, volume, replica)) return false

  // DRBD 9 can demote a frozen primary by force, whereas 8.4 has to finish its writes.
  const needsToWrite = writer.stage === 'Attached' || isLimitedToTwoNodes(state, volume)
  if (!needsToWrite && stage !== 'Alone') return false

  // Without quorum, DRBD hangs on a primary whose disk has failed. One that is syncing goes on.
  const inSyncCount = countCompleteDisks(state, volume, replica)
  const hasFailed = hasLostDisk(replica) && replica.replication?.disk !== 'Inconsistent'
  if (hasFailed) return stage === 'Alone' && findSoleCopy(volume, writer.node)?.remote === true
  if (inSyncCount === 0) return stage === 'Alone'

  // A node that is not primary yet has to be promoted on its own data, if it has a replica.
  const isPrimary = replica.replication?.role === 'Primary'
  if (isDiskful(replica) && !isPrimary && !hasUsableData(volume, replica)) return stage === 'Alone'

  // A resize makes the peers Inconsistent, and the writer's DRBD does not always notice.
  if (isDiskful(replica) && isGrowing(volume)) return true
  if (inSyncCount >= usualCopies(volume)) return stage === 'Alone' && mayResyncAgain(volume)
  if (stage === 'Alone' || stage === 'Ending') return true

  // A diskless writer needs the grant even if it keeps quorum as its own tiebreaker. DRBD then
  // refuses every change that would end that quorum, such as the return of an Outdated replica.
  return !shouldAwaitPeers(state, volume, replica, now)
}

/**
 * Of two primaries, either may have the guest, and the other would miss its writes. Only the source
 * may go on, and only beside a target that cannot write by itself and is connected to no replica.
 * A source that lacks the disks of a single writer also waits until that node is offline.
 */
function mayLeaveSecondPrimary(state: StateView, volume: Volume, writer: Replica): boolean {
  const { node } = writer
  const second = activeWriters(volume).find((other) => other.node !== node)?.node
  if (second === undefined) return true

  const isSource = volume.status.attachments?.[0]?.node === node
  if (!isSource || !needsEveryDisk(volume, second)) return false

  if (findSoleCopy(volume, node)?.stage === 'Alone') return true

  // A target that still reaches a replica may have the guest, so both wait for a detach.
  if (connectedPeerOf(state, volume, second) !== undefined) return false

  const hasDisks = inSyncWith(state, volume, writer).length >= wantedCopies(volume)
  return hasDisks || !isOnline(state, second)
}

/** A resync under a diskless writer is repeated if it has skipped writes. */
function mayResyncAgain(volume: Volume): boolean {
  return dataReplicas(volume).some((replica) => findUnconfirmingSource(volume, replica))
}

function isGrowing({ spec, status }: Volume): boolean {
  return status.actualSizeBytes > 0 && status.actualSizeBytes < spec.sizeBytes
}

/** Whether the missing peers may be about to connect, or may offer two disks elsewhere. */
function shouldAwaitPeers(state: StateView, volume: Volume, writer: Replica, now: number): boolean {
  const peers = dataReplicas(volume).filter(
    ({ node }) => node !== writer.node && !isExcluded(volume, node),
  )

  const missing = peers.filter(({ node }) => !isConnected(writer, node))
  if (missing.every(({ node, phase }) => !isOnline(state, node) || phase === 'Failed')) return false

  // A running writer stalls, so it waits only if the others have enough disks among themselves.
  const hasAlternative = missing.length >= wantedCopies(volume)
  if (writer.replication?.role === 'Primary' && !hasAlternative) return false

  const attachment = volume.status.attachments?.find(({ node }) => node === writer.node)
  const waitedMs = now - Math.max(writer.reportedAt ?? 0, attachment?.attachedAt ?? 0)
  return waitedMs < (hasAlternative ? PEER_PATIENCE_MS : CONNECT_PATIENCE_MS)
}

/** Whether a writer lacks quorum and has no grant, which time alone may change. */
export function awaitsGrant(volume: Volume): boolean {
  return activeWriters(volume).some(({ node }) => {
    const { replication } = findReplica(volume, node) ?? {}
    const isBlocked = replication?.quorum === false || replication?.role !== 'Primary'
    return isBlocked && findSoleCopy(volume, node)?.stage !== 'Alone'
  })
}

/**
 * Applies the rule for who may write and who is current to a volume's record. The rule is stated in
 * docs/explanation/replica-safety.md, and test/model checks it.
 */
import {
  isLinked,
  type PossibleWriter,
  type Replica,
  sameData,
  type Volume,
} from '@keelson/shared/model'
import { needsQuorum, type StateView, votersOf } from '../../../state/index.ts'
import { hasVoterWithoutDisk, isConnected, seesUpToDate } from './connections.ts'
import {
  isJudgedAfter,
  isVouchedFor,
  updateCurrentReplicas,
  withCurrent,
} from './current-replicas.ts'
import { afterAttach, confirmWriters, lacksOwnData } from './diskless-writers.ts'
import { withNewEpoch } from './epochs.ts'
import {
  asOutvoted,
  hasAppliedMembership,
  isOutvoted,
  nextWriters,
  writesNeedQuorum,
} from './possible-writers.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'
import { isConfirmedOff, isNodeLost } from './unreachable-node.ts'

/**
 * Updates the safety records of a DRBD volume: which nodes may be writing, which replicas are
 * current (have every acknowledged write), and whether having quorum proves a replica current.
 * Returns the same object if nothing changes.
 *
 * `reconnected` names a node whose agent has just reconnected, so that reports may be missing.
 */
export function applySafetyRule(state: StateView, original: Volume, reconnected?: string): Volume {
  if (original.status.replicas.every(({ drbdNodeId }) => drbdNodeId === undefined)) return original

  // After a new attachment or a change of voters or quorum, require new reports from all replicas.
  let volume = recordReconfiguration(state, original)
  volume = updateWriters(state, volume)

  if (volume.status.initialized) {
    // Withdraw the trust in quorum first, so that an unreliable quorum proves no replica current.
    const staysTrusted = isQuorumTrusted(volume) && !mayWriteToMinority(state, volume)
    volume = withQuorumTrust(volume, { isTrusted: staysTrusted })
    volume = updateCurrentReplicas(state, volume, reconnected)

    // The trust returns once all replicas are in sync.
    const isTrusted = isQuorumTrusted(volume) || areAllInSync(state, volume)
    volume = withQuorumTrust(volume, { isTrusted })
  }

  // These steps depend on which replicas are current, so they come last. Let diskless writers that
  // reach a current replica promote, and drop detached writers whose writes are accounted for.
  volume = confirmWriters(state, volume)
  volume = forgetReleasedWriters(volume)

  return sameData(volume.status, original.status) ? original : volume
}

/**
 * The volume as safety checks should see it: its safety records are up to date, and each
 * unreachable writer whose peers hold quorum without it is marked as outvoted. The marks are stored
 * only when the coordinator acts on them, because a late report can still overturn them.
 */
export function assessVolume(state: StateView, original: Volume): Volume {
  const volume = applySafetyRule(state, original)
  const writers = volume.status.writers ?? []
  const assessed = writers.map((writer) =>
    writer.stage !== 'Released' && isOutvoted(state, volume, writer)
      ? asOutvoted(volume, writer)
      : writer,
  )

  // Ruling out a writer can prove more replicas up to date, so apply the rule again after a change.
  return sameData(assessed, writers)
    ? volume
    : applySafetyRule(state, withWriters(volume, assessed))
}

/**
 * The node's entry among the nodes that may be writing to the volume. Undefined if it has none, or
 * has acknowledged its detach.
 */
export function findWriter({ status }: Volume, node: string): PossibleWriter | undefined {
  return status.writers?.find((writer) => writer.node === node && writer.stage !== 'Released')
}

/**
 * Whether the node may be writing to the volume. That holds from its attach until it acknowledges
 * the detach, unless its changes are being discarded, it is fenced, or its peers hold quorum
 * without it (it is "outvoted").
 */
export function mayStillWrite(state: StateView, original: Volume, node: string): boolean {
  const volume = applySafetyRule(state, original)
  const writer = findWriter(volume, node)
  if (!writer || volume.status.discardingNode === node) return false

  return !isConfirmedOff(state, volume, node) && !isOutvoted(state, volume, writer)
}

/**
 * Whether an unreachable, unfenced node may have writes that no peer has. That is possible if its
 * writes need no quorum, because it can then go on writing after it loses its peers.
 */
export function mayHaveWrittenAlone(state: StateView, volume: Volume, node: string): boolean {
  const writer = findWriter(volume, node)
  if (!writer || writesNeedQuorum(state, volume, writer)) return false

  return isNodeLost(state, volume, node) && mayStillWrite(state, volume, node)
}

/**
 * Declares that this replica and its in-sync peers have the valid data, when an administrator gives
 * up newer writes elsewhere. Until all replicas are in sync again, having quorum no longer proves
 * that a replica is up to date.
 */
export function acceptAsCurrent(volume: Volume, replica: Replica): Volume {
  const accepted = withCurrent(
    volume,
    ({ node }) => node === replica.node || seesUpToDate(replica, node),
  )

  return withQuorumTrust(accepted, { isTrusted: false })
}

/**
 * Compares the volume with its stored record. If it gains an attachment, or its voters or quorum
 * setting change, requests a new report from every replica by raising its epoch. After a change
 * that affects quorum, having quorum also stops counting as proof of up-to-date data.
 */
function recordReconfiguration(state: StateView, volume: Volume): Volume {
  const stored = state.volumes.get(volume.meta.name)
  if (stored === volume) return volume

  // A new volume's quorum proves nothing until its replicas are in sync.
  if (!stored) return withQuorumTrust(volume, { isTrusted: false })

  const newAttachments = (volume.status.attachments ?? []).filter(
    ({ attachedAt, node }) =>
      !stored.status.attachments?.some(
        (attachment) => attachment.node === node && attachment.attachedAt === attachedAt,
      ),
  )

  const changesQuorum =
    !sameData(quorumSettings(state, stored), quorumSettings(state, volume)) ||
    newAttachments.some(({ overridesQuorum }) => overridesQuorum)
  if (!changesQuorum && newAttachments.length === 0) return volume

  const writers = writersWithQuorumLoss(state, stored, volume)

  const everyReplica = () => true
  const changed = withNewEpoch(state, withWriters(volume, writers), everyReplica)
  return changesQuorum ? withQuorumTrust(changed, { isTrusted: false }) : changed
}

/**
 * The writers of a reconfigured `volume`, with those marked as outvoted that had provably lost
 * quorum in the `stored` record from before the change. That proof must be saved now: afterwards,
 * all reports count as old, and quorum may be turned off.
 */
function writersWithQuorumLoss(state: StateView, stored: Volume, volume: Volume): PossibleWriter[] {
  const before = applySafetyRule(state, stored)
  const writers = volume.status.writers ?? before.status.writers ?? []

  return writers.map((writer) => {
    const previous = findWriter(before, writer.node)
    const hadLostQuorum = previous && isOutvoted(state, before, previous)
    return hadLostQuorum ? asOutvoted(before, writer) : writer
  })
}

/**
 * The volume's voters and whether quorum is enabled, in a form that can be compared for changes.
 */
function quorumSettings(state: StateView, volume: Volume): object {
  const voters = votersOf(state, volume).map(({ node, role }) => `${node} ${role}`)
  return { voters: voters.sort(), hasQuorum: needsQuorum(state, volume) }
}

/**
 * Updates the list of nodes that may be writing to the volume, and reacts to each node that has
 * just attached, begun to detach, or finished detaching (Released).
 */
function updateWriters(state: StateView, before: Volume): Volume {
  const writers = nextWriters(state, before)
  let volume = withWriters(before, writers)

  for (const writer of writers) {
    const previous = findWriter(before, writer.node)

    if (previous?.stage !== 'Attached' && writer.stage === 'Attached') {
      volume = afterAttach(volume, writer.node)
    }

    // Request a new report from the writer by raising its epoch. That report acknowledges the
    // detach.
    if (previous?.stage === 'Attached' && writer.stage === 'Detaching') {
      volume = withNewEpoch(state, volume, ({ node }) => node === writer.node)
    }

    // `findWriter` skips Released entries, so `previous` is set only for a node that could write.
    const isJustReleased = previous && writer.stage === 'Released'
    if (isJustReleased) {
      // A replica that the writer does not report as in sync must report again, because its last
      // report may be older than the last write.
      const unverified = dataReplicas(volume).filter(
        (replica) => !isVouchedFor(volume, replica, writer),
      )

      volume = withNewEpoch(state, volume, (replica) => unverified.includes(replica))
    }
  }

  return volume
}

/**
 * Drops the writers that have finished detaching (Released) from `status.writers`. Each stays
 * listed until reports from after its last write cover every replica that is marked as up to date.
 */
function forgetReleasedWriters(volume: Volume): Volume {
  const current = dataReplicas(volume).filter(isCurrent)
  const isStillNeeded = (writer: PossibleWriter): boolean =>
    writer.stage !== 'Released' ||
    !current.every((replica) => isJudgedAfter(volume, replica, writer))

  return withWriters(volume, volume.status.writers?.filter(isStillNeeded) ?? [])
}

/**
 * Whether a write could be acknowledged without reaching a majority of complete replicas.
 *
 * DRBD also counts the votes of empty, outdated and failed replicas. Such a voter can later form a
 * quorum with a stale replica, so having quorum then no longer proves that data is up to date.
 */
function mayWriteToMinority(state: StateView, volume: Volume): boolean {
  const { replicas, writers = [] } = volume.status
  const members = replicas.filter(({ phase }) => phase !== 'Deleting')

  // A new replica votes before it has received the data.
  if (members.some(({ quorumHistory }) => quorumHistory === 'Unsynced')) return true

  // Outvoted writers are ignored, because they have lost quorum and do not write.
  const activeWriters = writers.filter(({ wasOutvoted }) => !wasOutvoted)
  if (activeWriters.some((writer) => !writesNeedQuorum(state, volume, writer))) return true

  // A diskless writer has quorum if any one peer has, even if it reaches no other replica.
  if (activeWriters.some(({ node }) => lacksOwnData(volume, node))) return true

  // A node may write while a voter's disk is missing, Inconsistent or Outdated.
  if (activeWriters.length > 0 && hasVoterWithoutDisk(volume)) return true
  return activeWriters.some((writer) =>
    members.some((replica) => reportsLaggingVoter(replica, writer)),
  )
}

/**
 * Whether this replica's report shows that the writer may get a quorum vote from a lagging
 * (Inconsistent or Outdated) replica. The report can be the writer's, about its peers, or a peer's,
 * about its own disk. Both are checked, because only one of them may arrive.
 */
function reportsLaggingVoter(replica: Replica, writer: PossibleWriter): boolean {
  const { disk, peers = [] } = replica.replication ?? {}
  const linked = peers.filter(isLinked)
  if (replica.node === writer.node) return linked.some((peer) => isLagging(peer.disk))
  if (isConnected(replica, writer.node)) return isLagging(disk)

  // An Inconsistent disk without an UpToDate peer points to an interrupted resync. Its source may
  // have been the writer, which had this replica's vote until then.
  return disk === 'Inconsistent' && !linked.some((peer) => peer.disk === 'UpToDate')
}

function isLagging(disk: string | undefined): boolean {
  return disk === 'Inconsistent' || disk === 'Outdated'
}

/**
 * Whether every data replica has all acknowledged writes, is configured with the latest voters, and
 * reports all the others as connected and UpToDate.
 */
function areAllInSync(state: StateView, volume: Volume): boolean {
  const replicas = dataReplicas(volume)
  const isInSync = (replica: Replica): boolean =>
    isCurrent(replica) &&
    hasAppliedMembership(state, volume, replica) &&
    replicas.every((peer) => peer === replica || seesUpToDate(replica, peer.node))

  return replicas.every(isInSync)
}

/** Whether having DRBD quorum counts as proof that a replica has every acknowledged write. */
function isQuorumTrusted({ status }: Volume): boolean {
  return !status.isQuorumUntrusted
}

/** Records whether having DRBD quorum proves that a replica has every acknowledged write. */
export function withQuorumTrust(
  volume: Volume,
  { isTrusted }: { readonly isTrusted: boolean },
): Volume {
  const { isQuorumUntrusted: _, ...status } = volume.status
  return { ...volume, status: isTrusted ? status : { ...status, isQuorumUntrusted: true } }
}

function withWriters(volume: Volume, writers: readonly PossibleWriter[]): Volume {
  const { writers: _, ...status } = volume.status
  return { ...volume, status: writers.length > 0 ? { ...status, writers } : status }
}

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
 * The volume with its epochs, possible writers and current replicas brought up to date; the same
 * object if nothing changes. `reconnected` names a node whose agent has just begun a session.
 */
export function applySafetyRule(state: StateView, original: Volume, reconnected?: string): Volume {
  if (original.status.replicas.every(({ drbdNodeId }) => drbdNodeId === undefined)) return original

  let volume = recordReconfiguration(state, original)
  volume = updateWriters(state, volume)

  if (volume.status.initialized) {
    volume = withQuorumTrust(volume, isQuorumTrusted(volume) && !mayWriteToMinority(volume))
    volume = updateCurrentReplicas(state, volume, reconnected)
    volume = withQuorumTrust(volume, isQuorumTrusted(volume) || areAllInSync(state, volume))
  }

  volume = forgetReleasedWriters(confirmWriters(state, volume))

  return sameData(volume.status, original.status) ? original : volume
}

/**
 * Applies the safety rule and marks outvoted writers, for use in safety checks. The marks are
 * stored only when the coordinator acts on them, because a late report can still overturn them.
 */
export function assessVolume(state: StateView, original: Volume): Volume {
  const volume = applySafetyRule(state, original)
  const writers = volume.status.writers ?? []
  const assessed = writers.map((writer) =>
    writer.stage !== 'Released' && isOutvoted(state, volume, writer)
      ? asOutvoted(volume, writer)
      : writer,
  )

  return sameData(assessed, writers)
    ? volume
    : applySafetyRule(state, withWriters(volume, assessed))
}

/** The node's entry among the volume's possible writers, unless it has released the volume. */
export function findWriter({ status }: Volume, node: string): PossibleWriter | undefined {
  return status.writers?.find((writer) => writer.node === node && writer.stage !== 'Released')
}

/** Whether the node is a possible writer that is neither fenced nor outvoted. */
export function mayStillWrite(state: StateView, original: Volume, node: string): boolean {
  const volume = applySafetyRule(state, original)
  const writer = findWriter(volume, node)
  if (!writer || volume.status.discardingNode === node) return false

  return !isConfirmedOff(state, volume, node) && !isOutvoted(state, volume, writer)
}

/** Without quorum, a lost writer may have gone on writing after its last report. */
export function mayHaveWrittenAlone(state: StateView, volume: Volume, node: string): boolean {
  const writer = findWriter(volume, node)
  if (!writer || writesNeedQuorum(state, volume, writer)) return false

  return isNodeLost(state, volume, node) && mayStillWrite(state, volume, node)
}

/** Declares a replica and its in-sync peers current, if an administrator gives up newer writes. */
export function acceptAsCurrent(volume: Volume, replica: Replica): Volume {
  const accepted = withCurrent(
    volume,
    ({ node }) => node === replica.node || seesUpToDate(replica, node),
  )

  return withQuorumTrust(accepted, false)
}

/** Begins a new epoch if this transaction adds an attachment, or changes the voters or quorum. */
function recordReconfiguration(state: StateView, volume: Volume): Volume {
  const stored = state.volumes.get(volume.meta.name)
  if (stored === volume) return volume
  if (!stored) return withQuorumTrust(volume, false)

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

  // After the change no report is fresh, and quorum may be suspended, so record now which writers
  // were outvoted: the change was allowed on that basis.
  const before = applySafetyRule(state, stored)
  const writers = (volume.status.writers ?? before.status.writers ?? []).map((writer) => {
    const previous = findWriter(before, writer.node)
    return previous && isOutvoted(state, before, previous) ? asOutvoted(before, writer) : writer
  })

  const changed = withNewEpoch(state, withWriters(volume, writers), () => true)
  return changesQuorum ? withQuorumTrust(changed, false) : changed
}

function quorumSettings(state: StateView, volume: Volume): object {
  const voters = votersOf(state, volume).map(({ node, role }) => `${node} ${role}`)
  return { voters: voters.sort(), hasQuorum: needsQuorum(state, volume) }
}

function updateWriters(state: StateView, before: Volume): Volume {
  const writers = nextWriters(state, before)
  let volume = withWriters(before, writers)

  for (const writer of writers) {
    const previous = findWriter(before, writer.node)

    if (previous?.stage !== 'Attached' && writer.stage === 'Attached') {
      volume = afterAttach(volume, writer.node)
    }

    // The writer has to acknowledge its detach.
    if (previous?.stage === 'Attached' && writer.stage === 'Detaching') {
      volume = withNewEpoch(state, volume, ({ node }) => node === writer.node)
    }

    // A replica that the writer does not report as in sync must report again, because its last
    // report may be older than the last write.
    if (previous && writer.stage === 'Released') {
      const unverified = dataReplicas(volume).filter(
        (replica) => !isVouchedFor(volume, replica, writer),
      )

      volume = withNewEpoch(state, volume, (replica) => unverified.includes(replica))
    }
  }

  return volume
}

/** A released writer matters until every current replica has been judged after its last write. */
function forgetReleasedWriters(volume: Volume): Volume {
  const current = dataReplicas(volume).filter(isCurrent)
  const isStillNeeded = (writer: PossibleWriter): boolean =>
    writer.stage !== 'Released' ||
    !current.every((replica) => isJudgedAfter(volume, replica, writer))

  return withWriters(volume, volume.status.writers?.filter(isStillNeeded) ?? [])
}

/**
 * Whether a write may have been acknowledged with the vote of a replica that cannot serve it. That
 * voter can later give quorum to a stale replica, and become UpToDate by connecting to it.
 */
function mayWriteToMinority(volume: Volume): boolean {
  const { replicas, writers = [] } = volume.status
  const members = replicas.filter(({ phase }) => phase !== 'Deleting')
  if (members.some(({ quorumHistory }) => quorumHistory === 'Unsynced')) return true

  // A diskless node borrows the quorum of any one peer, whose voters it need not reach.
  const activeWriters = writers.filter(({ wasOutvoted }) => !wasOutvoted)
  if (activeWriters.some(({ node }) => lacksOwnData(volume, node))) return true

  if (activeWriters.length > 0 && hasVoterWithoutDisk(volume)) return true
  return activeWriters.some((writer) =>
    members.some((replica) => reportsLaggingVoter(replica, writer)),
  )
}

/**
 * Whether the replica reports an Inconsistent or Outdated disk at the far end of one of the
 * writer's connections. Either end of a connection may be the only one to report it.
 */
function reportsLaggingVoter(replica: Replica, writer: PossibleWriter): boolean {
  const { disk, peers = [] } = replica.replication ?? {}
  const linked = peers.filter(isLinked)
  if (replica.node === writer.node) return linked.some((peer) => isLagging(peer.disk))
  if (isConnected(replica, writer.node)) return isLagging(disk)

  // The source of an interrupted resync may have been the writer.
  return disk === 'Inconsistent' && !linked.some((peer) => peer.disk === 'UpToDate')
}

function isLagging(disk: string | undefined): boolean {
  return disk === 'Inconsistent' || disk === 'Outdated'
}

/** Whether all data replicas are current and connected, so that none has a quorum of its own. */
function areAllInSync(state: StateView, volume: Volume): boolean {
  const replicas = dataReplicas(volume)
  const isInSync = (replica: Replica): boolean =>
    isCurrent(replica) &&
    hasAppliedMembership(state, volume, replica) &&
    replicas.every((peer) => peer === replica || seesUpToDate(replica, peer.node))

  return replicas.every(isInSync)
}

function isQuorumTrusted({ status }: Volume): boolean {
  return !status.isQuorumUntrusted
}

function withQuorumTrust(volume: Volume, isTrusted: boolean): Volume {
  const { isQuorumUntrusted: _, ...status } = volume.status
  return { ...volume, status: isTrusted ? status : { ...status, isQuorumUntrusted: true } }
}

function withWriters(volume: Volume, writers: readonly PossibleWriter[]): Volume {
  const { writers: _, ...status } = volume.status
  return { ...volume, status: writers.length > 0 ? { ...status, writers } : status }
}

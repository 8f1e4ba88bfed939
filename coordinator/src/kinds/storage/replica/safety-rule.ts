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
import { isJudgedAfter, isVouchedFor, judgeReplicas, withCurrent } from './current-replicas.ts'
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
export function applySafetyRule(state: StateView, given: Volume, reconnected?: string): Volume {
  if (given.status.replicas.every(({ drbdNodeId }) => drbdNodeId === undefined)) return given

  let volume = recordReconfiguration(state, given)
  volume = updateWriters(state, volume)

  if (volume.status.initialized) {
    volume = withQuorumTrust(volume, isQuorumTrusted(volume) && !mayWriteToMinority(volume))
    volume = judgeReplicas(state, volume, reconnected)
    volume = withQuorumTrust(volume, isQuorumTrusted(volume) || areAllInSync(state, volume))
  }

  volume = forgetReleasedWriters(confirmWriters(state, volume))

  return sameData(volume.status, given.status) ? given : volume
}

/**
 * The volume as a guard sees it, with outvoted writers counted as stopped. That is stored only
 * when the coordinator acts on it, because a late report can still overturn it.
 */
export function assessVolume(state: StateView, given: Volume): Volume {
  const volume = applySafetyRule(state, given)
  const writers = volume.status.writers ?? []
  const assessed = writers.map((one) =>
    one.stage !== 'Released' && isOutvoted(state, volume, one) ? asOutvoted(volume, one) : one,
  )

  return sameData(assessed, writers)
    ? volume
    : applySafetyRule(state, withWriters(volume, assessed))
}

/** The node's entry among the volume's possible writers, unless it has released the volume. */
export function findWriter({ status }: Volume, node: string): PossibleWriter | undefined {
  return status.writers?.find((one) => one.node === node && one.stage !== 'Released')
}

/** Whether the node is a possible writer that is neither fenced nor outvoted. */
export function mayStillWrite(state: StateView, given: Volume, node: string): boolean {
  const volume = applySafetyRule(state, given)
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

/** Makes the data on a node the volume's data, for an administrator who gives up newer writes. */
export function acceptAsCurrent(volume: Volume, own: Replica): Volume {
  const accepted = withCurrent(volume, ({ node }) => node === own.node || seesUpToDate(own, node))
  return withQuorumTrust(accepted, false)
}

/** Reacts to a transaction that attaches the volume to another node, or changes its quorum. */
function recordReconfiguration(state: StateView, volume: Volume): Volume {
  const stored = state.volumes.get(volume.meta.name)
  if (stored === volume) return volume
  if (!stored) return withQuorumTrust(volume, false)

  const attached = (volume.status.attachments ?? []).filter(
    ({ attachedAt, node }) =>
      !stored.status.attachments?.some((one) => one.node === node && one.attachedAt === attachedAt),
  )

  const changesQuorum =
    !sameData(quorumSettings(state, stored), quorumSettings(state, volume)) ||
    attached.some(({ overridesQuorum }) => overridesQuorum)
  if (!changesQuorum && attached.length === 0) return volume

  // The change makes all reports old, and can suspend quorum, so keep the verdict that allowed it.
  const before = applySafetyRule(state, stored)
  const writers = (volume.status.writers ?? before.status.writers ?? []).map((writer) => {
    const known = findWriter(before, writer.node)
    return known && isOutvoted(state, before, known) ? asOutvoted(before, writer) : writer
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
    const earlier = findWriter(before, writer.node)

    if (earlier?.stage !== 'Attached' && writer.stage === 'Attached') {
      volume = afterAttach(volume, writer.node)
    }

    // The writer has to acknowledge its detach.
    if (earlier?.stage === 'Attached' && writer.stage === 'Detaching') {
      volume = withNewEpoch(state, volume, ({ node }) => node === writer.node)
    }

    // Its last write may be newer than the reports of the replicas that it does not vouch for.
    if (earlier && writer.stage === 'Released') {
      const unknown = dataReplicas(volume).filter((one) => !isVouchedFor(volume, one, writer))
      volume = withNewEpoch(state, volume, (one) => unknown.includes(one))
    }
  }

  return volume
}

/** A released writer matters until every current replica has been judged after its last write. */
function forgetReleasedWriters(volume: Volume): Volume {
  const current = dataReplicas(volume).filter(isCurrent)
  const matters = (writer: PossibleWriter): boolean =>
    writer.stage !== 'Released' || !current.every((one) => isJudgedAfter(volume, one, writer))

  return withWriters(volume, volume.status.writers?.filter(matters) ?? [])
}

/**
 * Whether a write may have been acknowledged with the vote of a replica that cannot serve it. That
 * replica can later give quorum to a stale one, and become UpToDate by meeting it.
 */
function mayWriteToMinority(volume: Volume): boolean {
  const { replicas, writers = [] } = volume.status
  const members = replicas.filter(({ phase }) => phase !== 'Deleting')
  if (members.some(({ quorumHistory }) => quorumHistory === 'Unsynced')) return true

  // A diskless node borrows the quorum of any one peer, whose voters it need not reach.
  const active = writers.filter(({ wasOutvoted }) => !wasOutvoted)
  if (active.some(({ node }) => lacksOwnData(volume, node))) return true

  if (active.length > 0 && hasVoterWithoutDisk(volume)) return true
  return active.some((writer) => members.some((one) => reportsLaggingVoter(one, writer)))
}

/** Either end of a connection may be the only one to report it. */
function reportsLaggingVoter(own: Replica, writer: PossibleWriter): boolean {
  const { disk, peers = [] } = own.replication ?? {}
  const linked = peers.filter(isLinked)
  if (own.node === writer.node) return linked.some((one) => isLagging(one.disk))
  if (isConnected(own, writer.node)) return isLagging(disk)

  // The source of an interrupted resync may have been the writer.
  return disk === 'Inconsistent' && !linked.some((one) => one.disk === 'UpToDate')
}

function isLagging(disk: string | undefined): boolean {
  return disk === 'Inconsistent' || disk === 'Outdated'
}

/** Whether all data replicas are current and connected, so that none has a quorum of its own. */
function areAllInSync(state: StateView, volume: Volume): boolean {
  const copies = dataReplicas(volume)
  const isInSync = (own: Replica): boolean =>
    isCurrent(own) &&
    hasAppliedMembership(state, volume, own) &&
    copies.every((peer) => peer === own || seesUpToDate(own, peer.node))

  return copies.every(isInSync)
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

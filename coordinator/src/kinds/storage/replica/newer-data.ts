/** Finds the peers that may have writes which a replica lacks. */
import { formatSize, type Replica, type Volume } from '@keelson/shared/model'
import { connectedReplicas, needsQuorum, type StateView } from '../../../state/index.ts'
import { hasComparedWith, unsentBytes } from './connections.ts'
import { isJudgedAfter, otherDataReplicas, reportsWritesFor } from './current-replicas.ts'
import { isFresh } from './epochs.ts'
import { describeUnsentWrites } from './out-of-sync.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'
import { assessVolume } from './safety-rule.ts'

/** A peer that may have writes which the examined replica lacks. */
export interface NewerReplica {
  readonly node: string
  /** Describes the difference, as a clause for a message. */
  readonly description: string
  /**
   * Reported: DRBD reports a difference. Missing: nothing proves that there is none.
   * Awaited: the replica's next report will decide.
   */
  readonly evidence: 'Reported' | 'Missing' | 'Awaited'
}

/**
 * The peers that may have writes which `replica` lacks, each with the evidence for that. Empty if
 * the replica provably has every acknowledged write.
 */
export function replicasNewerThan(
  state: StateView,
  original: Volume,
  replica: Replica,
): readonly NewerReplica[] {
  // Bring the records of who may write, and of who has every write, up to date first.
  const volume = assessVolume(state, original)
  const assessed = volume.status.replicas.find(({ node }) => node === replica.node) ?? replica

  // The peers for which DRBD itself reports a difference.
  const reported = connectedReplicas(state, volume)
    .filter((other) => otherDataReplicas(volume, assessed).includes(other))
    .flatMap((other): NewerReplica | [] => {
      const description = describeReportedWrites(state, volume, assessed, other)
      return description === undefined
        ? []
        : { node: other.node, description, evidence: 'Reported' }
    })

  // The peers for which a difference cannot be ruled out. Right after a detach, that applies even
  // to a replica marked as current, until a report shows that it received the writer's last writes.
  const possible = isCurrent(assessed)
    ? peersSuspectedAfterDetach(volume, assessed)
    : peersNotRuledOut(state, volume, assessed)

  return [
    ...reported,
    ...possible.filter(({ node }) => reported.every((entry) => entry.node !== node)),
  ]
}

/**
 * The peers that block an attach of this replica, because they may have newer data. A doubt that
 * the replica's next report will settle ("Awaited") is ignored if quorum is enabled and reliable,
 * because DRBD then refuses to promote stale data anyway.
 */
export function obstaclesToUse(
  state: StateView,
  volume: Volume,
  replica: Replica,
): readonly NewerReplica[] {
  const isGuardedByQuorum = needsQuorum(state, volume) && !volume.status.isQuorumUntrusted
  return replicasNewerThan(state, volume, replica).filter(
    ({ evidence }) => evidence !== 'Awaited' || !isGuardedByQuorum,
  )
}

/** Whether another complete replica has every write that `leaving` has. */
export function hasPeerWithAllWrites(state: StateView, volume: Volume, leaving: Replica): boolean {
  return dataReplicas(volume).some((other) => {
    // Without a reported DRBD state, go by the phase. Unknown means only that the node is offline.
    const isComplete = other.replication
      ? other.replication.disk === 'UpToDate'
      : other.phase === 'Ready' || other.phase === 'Unknown'
    if (other === leaving || !isComplete) return false

    const newerThanOther = replicasNewerThan(state, volume, other)
    return newerThanOther.every(({ node }) => node !== leaving.node)
  })
}

/**
 * Describes, for a message, the writes that DRBD reports `other` to have and `replica` to lack.
 * Undefined if it reports none.
 */
function describeReportedWrites(
  state: StateView,
  volume: Volume,
  replica: Replica,
  other: Replica,
): string | undefined {
  // `lastWords` is set while a node cannot read its disk, and holds its last report from before.
  const { lastWords: lastUsefulReport } = other

  // These are the bytes in the DRBD bitmap that `other` keeps while `replica` is disconnected.
  const bytes = unsentBytes(other, replica.node)
  if (bytes === 0) {
    // On DRBD 8.4, connected replicas can differ too.
    return describeUnsentWrites(state, volume, { ...other, ...lastUsefulReport }, replica)
  }

  // For a replica that is known to have every write, ignore a bitmap that comes from an old report
  // or shows only unacknowledged writes.
  if (isCurrent(replica) && !reportsWritesFor(state, other, replica)) return undefined

  const lastSeenAt = new Date((lastUsefulReport ?? other).reportedAt ?? 0).toISOString()
  return `${other.node} continued without it and was last seen at ${lastSeenAt}: ${formatSize(bytes)} differ`
}

/**
 * For a replica that is not known to have every acknowledged write, lists the peers that may hold
 * the writes that it lacks.
 */
function peersNotRuledOut(
  state: StateView,
  volume: Volume,
  replica: Replica,
): readonly NewerReplica[] {
  const others = otherDataReplicas(volume, replica)
  const uncompared = others.filter(
    ({ node }) => !isFresh(state, replica) || !hasComparedWith(replica, node),
  )

  // Prefer the peers known to have every write. Failing that, suspect the peers that DRBD has not
  // compared with this replica, and failing that, all peers.
  let holders: readonly Replica[] = others.filter(isCurrent)
  if (holders.length === 0) holders = uncompared
  if (holders.length === 0) holders = others

  return holders.map(({ node }) => ({
    node,
    description: `${node} may have been written while ${replica.node} was out of contact`,
    evidence: 'Missing',
  }))
}

/**
 * Lists all other data replicas as possibly newer if a writer has detached, and no report shows yet
 * whether `replica` received its last writes. Empty otherwise.
 */
function peersSuspectedAfterDetach(volume: Volume, replica: Replica): readonly NewerReplica[] {
  const writer = volume.status.writers?.find(
    (entry) => entry.stage === 'Released' && !isJudgedAfter(volume, replica, entry),
  )
  if (!writer) return []

  const description = `${replica.node} has not reported since the volume was detached from ${writer.node}`
  return otherDataReplicas(volume, replica).map(({ node }) => ({
    node,
    description,
    evidence: 'Awaited',
  }))
}

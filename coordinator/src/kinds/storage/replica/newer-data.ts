/** Names the replicas that may have writes which another one lacks. */
import { formatSize, type Replica, type Volume } from '@keelson/shared/model'
import { connectedReplicas, needsQuorum, type StateView } from '../../../state/index.ts'
import { hasComparedWith, unsentBytes } from './connections.ts'
import { isJudgedAfter, reportsWritesFor, rivalsOf } from './current-replicas.ts'
import { isFresh } from './epochs.ts'
import { describeUnsentWrites } from './out-of-sync.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'
import { assessVolume } from './safety-rule.ts'

/** A replica that may have been written without another. */
export interface NewerReplica {
  readonly node: string
  /** What is known of the difference, as a part of a sentence. */
  readonly words: string
  /** DRBD reports a difference; nothing rules one out; or the next report will tell. */
  readonly evidence: 'Reported' | 'Missing' | 'Awaited'
}

/** The replicas that may have writes which this one lacks; none if it is provably current. */
export function replicasNewerThan(
  state: StateView,
  given: Volume,
  replica: Replica,
): readonly NewerReplica[] {
  const volume = assessVolume(state, given)
  const own = volume.status.replicas.find(({ node }) => node === replica.node) ?? replica

  const reported = connectedReplicas(state, volume)
    .filter((other) => rivalsOf(volume, own).includes(other))
    .flatMap((other): NewerReplica | [] => {
      const words = describeReportedWrites(state, volume, own, other)
      return words === undefined ? [] : { node: other.node, words, evidence: 'Reported' }
    })

  const possible = isCurrent(own) ? awaitedProof(volume, own) : missingProof(state, volume, own)
  return [...reported, ...possible.filter(({ node }) => reported.every((one) => one.node !== node))]
}

/** An attach need not wait for a report if quorum keeps DRBD from promoting stale data anyway. */
export function obstaclesToUse(
  state: StateView,
  volume: Volume,
  own: Replica,
): readonly NewerReplica[] {
  const isGuarded = needsQuorum(state, volume) && !volume.status.isQuorumUntrusted
  return replicasNewerThan(state, volume, own).filter(
    ({ evidence }) => evidence !== 'Awaited' || !isGuarded,
  )
}

/** Whether another replica has every write that this one has. */
export function hasNewestData(state: StateView, volume: Volume, leaving: Replica): boolean {
  return dataReplicas(volume).some((other) => {
    const isComplete = other.replication
      ? other.replication.disk === 'UpToDate'
      : other.phase === 'Ready' || other.phase === 'Unknown'
    if (other === leaving || !isComplete) return false

    return replicasNewerThan(state, volume, other).every(({ node }) => node !== leaving.node)
  })
}

function describeReportedWrites(
  state: StateView,
  volume: Volume,
  own: Replica,
  other: Replica,
): string | undefined {
  const bytes = unsentBytes(other, own.node)
  if (bytes === 0) return describeUnsentWrites(state, volume, { ...other, ...other.lastWords }, own)

  if (isCurrent(own) && !reportsWritesFor(state, other, own)) return undefined

  const since = new Date((other.lastWords ?? other).reportedAt ?? 0).toISOString()
  return `${other.node} continued without it and was last seen at ${since}: ${formatSize(bytes)} differ`
}

function missingProof(state: StateView, volume: Volume, own: Replica): readonly NewerReplica[] {
  const rivals = rivalsOf(volume, own)
  const uncompared = rivals.filter(
    ({ node }) => !isFresh(state, own) || !hasComparedWith(own, node),
  )

  // A current replica has every write. If there is none, the newest data can be on any replica.
  const holders = [rivals.filter(isCurrent), uncompared].find(({ length }) => length > 0) ?? rivals

  return holders.map(({ node }) => ({
    node,
    words: `${node} may have been written while ${own.node} was out of contact`,
    evidence: 'Missing',
  }))
}

function awaitedProof(volume: Volume, own: Replica): readonly NewerReplica[] {
  const writer = volume.status.writers?.find(
    (one) => one.stage === 'Released' && !isJudgedAfter(volume, own, one),
  )
  if (!writer) return []

  const words = `${own.node} has not reported since the volume was detached from ${writer.node}`
  return rivalsOf(volume, own).map(({ node }) => ({ node, words, evidence: 'Awaited' }))
}

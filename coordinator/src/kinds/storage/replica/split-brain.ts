/**
 * Detects and resolves DRBD split brain. Replicas that were both written while disconnected stay
 * apart until an administrator chooses whose changes to discard. The SplitBrain condition describes
 * each side.
 */

import {
  formatSize,
  isDiskful,
  type Replica,
  setCondition,
  type Volume,
} from '@keelson/shared/model'
import { preemptOperations } from '../../../operations/index.ts'
import { createDraft, type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { isConnected, isQuorate, outOfSyncBytes } from './connections.ts'
import { acceptAsCurrent, findSoleCopy, withUnknownWriter } from './sole-copies.ts'
import { withStatus } from './status.ts'
import { isUsedOn } from './unreachable-node.ts'
import { putVolume, requireAvailable, touchNodes, volumeSubject } from './volume-record.ts'

const CONDITION = 'SplitBrain'

/**
 * Resolves a split brain by making `discardNode` (the victim) discard its writes since the split.
 * Raises FAILED_PRECONDITION if there is no split brain, or if the victim is in use or has the data
 * that must survive.
 */
export function decideResolveSplitBrain(
  state: StateView,
  { discardNode, stamp, volume: name }: CommandOf<'ResolveSplitBrain'>,
): Decision {
  const volume = findVolume(state, name)
  const draft = createDraft(state, stamp)
  if (volume.status.discardingNode === discardNode) return draft.decision({ name })

  requireAvailable(state, volume, 'remove-replica', 'cannot discard changes')

  const replicas = dataReplicas(volume)
  const victim = replicas.find(({ node }) => node === discardNode)
  if (!victim) {
    return refuseVolume(
      volume,
      `has no data on ${discardNode}`,
      `its replicas are on ${replicas.map(({ node }) => node).join(', ')}`,
    )
  }

  const survivors = replicas.filter(
    (replica) => replica !== victim && isSplitFrom(volume, replica, victim),
  )

  requireDiscardSafe(state, volume, victim, survivors)

  const message = `${discardNode} discards its changes; ${describeSides([victim, ...survivors])}`
  const resolving = withSplitBrainCondition(volume, 'ChangesGivenUp', message, stamp.now)

  // The victim's writes are given up, so the other side is the valid copy.
  const winner = findWinner(volume, survivors)
  const stage = findSoleCopy(volume, winner.node)?.stage ?? 'Guarded'
  const resolved = acceptAsCurrent(resolving, winner, stage, stamp.now)
  putVolume(draft, withStatus(resolved, { discardingNode: discardNode }))
  touchNodes(draft, volume)

  preemptOperations(
    draft,
    volumeSubject(volume),
    'remove-replica',
    `discarding the changes on ${discardNode}`,
  )
  draft.event('Warning', 'SplitBrainResolved', `volume/${name}`, message)

  return draft.decision({ name })
}

/** The survivor that is in use, or else a complete one. */
function findWinner(volume: Volume, survivors: readonly Replica[]): Replica {
  const ready = survivors.filter(({ phase }) => phase === 'Ready')
  return ready.find(({ node }) => isUsedOn(volume, node)) ?? ready[0]!
}

/** Whether `replica` is on the other side of a split brain from `victim`. */
function isSplitFrom(volume: Volume, replica: Replica, victim: Replica): boolean {
  if (haveStoppedConnecting(replica, victim)) return true

  // Nodes briefly leave StandAlone whenever they retry. So once a split brain is recorded, any
  // disconnected peer counts.
  return hasSplitBrain(volume) && !isConnected(replica, victim.node)
}

/**
 * Raises FAILED_PRECONDITION unless the `victim` of a split brain can discard its changes, and
 * resync from the `survivors`, the replicas on the other side.
 */
function requireDiscardSafe(
  state: StateView,
  volume: Volume,
  victim: Replica,
  survivors: readonly Replica[],
): void {
  const discardNode = victim.node
  if (survivors.length === 0) {
    refuseVolume(volume, `has no split brain: ${discardNode} has no known changes to discard`)
  }

  if (!survivors.some(({ phase }) => phase === 'Ready')) {
    refuseVolume(
      volume,
      `has no other replica that is up to date: ${discardNode} has the best data`,
    )
  }

  if (isUsedOn(volume, discardNode)) {
    refuseVolumeInUse(
      volume,
      `is in use on ${discardNode}, so its changes there cannot be discarded`,
      'detach it first',
    )
  }

  // The victim is on the winning side if it is connected to the primary, or alone has quorum.
  const primary = volume.status.attachments?.find(({ node }) => isConnected(victim, node))
  const onlyVictimHasQuorum = isQuorate(state, victim) && survivors.every(lacksQuorum)
  if (primary || onlyVictimHasQuorum) {
    refuseVolume(
      volume,
      `is up to date on node ${discardNode}: its data cannot be discarded`,
      primary ? `it is in sync with the primary on ${primary.node}` : 'only its side has quorum',
      `the diverged data is on ${survivors.map(({ node }) => node).join(', ')}`,
    )
  }
}

function hasSplitBrain({ status }: Volume): boolean {
  return status.conditions.some(
    (condition) => condition.type === CONDITION && condition.status === 'True',
  )
}

/** Whether either of two nodes reports that they have stopped trying to connect. */
function haveStoppedConnecting(replica: Replica, other: Replica): boolean {
  if (isConnected(replica, other.node) || isConnected(other, replica.node)) return false
  return isStandAloneFrom(replica, other.node) || isStandAloneFrom(other, replica.node)
}

/**
 * Whether two replicas are in a split brain. A StandAlone connection does not prove that: DRBD 9
 * also drops the connection when it meets a stale primary, and every connection is StandAlone for a
 * moment after a boot.
 */
function haveDiverged(replica: Replica, other: Replica): boolean {
  if (!haveStoppedConnecting(replica, other)) return false

  const sides = [replica, other]
  if (sides.some(({ replication }) => replication?.disk === 'Inconsistent')) return false

  // A primary that froze as it lost its peer has completed no write of its own.
  if (isFrozenUnchanged(replica, other) || isFrozenUnchanged(other, replica)) return false

  // If neither side reports a quorum state, the dropped connection is the only evidence.
  if (sides.every(({ replication }) => replication?.quorum === undefined)) return true

  // DRBD itself resyncs a side without quorum from the side that has it.
  if (lacksQuorum(replica) !== lacksQuorum(other)) return false

  // In a split brain, each side has changes that the other lacks.
  return outOfSyncBytes(replica, other.node) > 0 && outOfSyncBytes(other, replica.node) > 0
}

function isFrozenUnchanged(replica: Replica, other: Replica): boolean {
  const isFrozen = replica.replication?.suspended.includes('fencing') ?? false
  return isFrozen && outOfSyncBytes(replica, other.node) === 0
}

function lacksQuorum({ replication }: Replica): boolean {
  return replication?.quorum === false
}

function isStandAloneFrom({ replication }: Replica, node: string): boolean {
  const peers = replication?.peers ?? []
  return peers.some((peer) => peer.node === node && peer.connection === 'StandAlone')
}

/** Describes each side of a split brain: its out-of-sync bytes, its use and its last report. */
function describeSides(replicas: readonly Replica[]): string {
  return replicas
    .map((replica) => {
      const others = replicas.filter((other) => other !== replica)
      const bytes = Math.max(0, ...others.map(({ node }) => outOfSyncBytes(replica, node)))
      const role = replica.replication?.role === 'Primary' ? 'in use' : 'not in use'
      const lastSeenAt = new Date(replica.reportedAt ?? 0).toISOString()
      return `${replica.node} has ${formatSize(bytes)} out of sync, is ${role}, last seen at ${lastSeenAt}`
    })
    .join('; ')
}

/** Updates the SplitBrain condition after a replica's report, with an event if it becomes true. */
export function updateSplitBrainCondition(draft: Draft, volume: Volume, reported: Replica): Volume {
  const { discardingNode, initialized, move } = volume.status

  // Replicas cannot diverge before the volume is initialized, and the nodes of a move are
  // disconnected on purpose.
  if (!initialized || move?.toNode) return volume

  const isRecorded = hasSplitBrain(volume)
  const others = dataReplicas(volume).filter(({ node }) => node !== reported.node)
  if (!isDiskful(reported) || others.length === 0) return volume

  // A recorded split brain is over once the reporting replica is connected to all others.
  if (isRecorded) {
    const isReconnected = others.every(({ node }) => isConnected(reported, node))
    return isReconnected
      ? withSplitBrainCondition(volume, 'Connected', '', draft.stamp.now)
      : volume
  }

  // Record a new split brain, unless a node has already been told to discard its changes.
  const diverged = others.filter((other) => haveDiverged(reported, other))
  if (diverged.length === 0 || discardingNode !== undefined) return volume

  const { name } = volume.meta
  const resolveCommand = `keelson volume resolve ${name} --discard NODE`
  const message = `${describeSides([reported, ...diverged])}; choose whose changes to discard: ${resolveCommand}`
  draft.event('Warning', CONDITION, `volume/${name}`, message)

  // Two sides have written, so the count of disks says nothing about either.
  const inDoubt = volume.status.soleCopies ? volume : withUnknownWriter(volume, draft.stamp.now)
  return withSplitBrainCondition(inDoubt, 'WentApart', message, draft.stamp.now)
}

/** Sets the SplitBrain condition: False for the reason "Connected", and True for any other. */
function withSplitBrainCondition(
  volume: Volume,
  reason: string,
  message: string,
  now: number,
): Volume {
  const status = reason === 'Connected' ? 'False' : 'True'
  const condition = { type: CONDITION, status, reason, message } as const
  return withStatus(volume, { conditions: setCondition(volume.status.conditions, condition, now) })
}

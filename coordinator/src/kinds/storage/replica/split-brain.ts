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
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { isConnected, isQuorate, outOfSyncBytes } from './connections.ts'
import { isFormerPeer } from './former-peers.ts'
import { dataReplicas } from './preconditions.ts'
import { isUsedOn } from './unreachable-node.ts'
import {
  putVolume,
  requireAvailable,
  touchNodes,
  volumeSubject,
  withStatus,
} from './volume-record.ts'

const CONDITION = 'SplitBrain'

/** Discards one node's writes since the split. */
export function decideResolveSplitBrain(
  state: StateView,
  { discardNode, stamp, volume: name }: CommandOf<'ResolveSplitBrain'>,
): Decision {
  const volume = findVolume(state, name)
  const draft = createDraft(state, stamp)
  if (volume.status.discardingNode === discardNode) return draft.decision({ name })

  requireAvailable(state, volume, 'remove-replica', 'cannot discard changes')

  const copies = dataReplicas(volume)
  const loser = copies.find(({ node }) => node === discardNode)
  if (!loser) {
    return refuseVolume(
      volume,
      `has no data on ${discardNode}`,
      `its replicas are on ${copies.map(({ node }) => node).join(', ')}`,
    )
  }

  // Nodes retry periodically, and are briefly not StandAlone while they do.
  const isKnown = hasSplitBrain(volume)
  const refusesLoser = (one: Replica): boolean =>
    areApart(one, loser) ||
    isFormerPeer(volume, one.node, loser.node) ||
    (isKnown && !isConnected(one, loser.node))

  const winners = copies.filter((one) => one !== loser && refusesLoser(one))
  if (winners.length === 0) {
    refuseVolume(volume, `has no split brain: ${discardNode} has no known changes to discard`)
  }

  if (!winners.some(({ phase }) => phase === 'Ready')) {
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

  const primary = volume.status.attachments?.find(({ node }) => isConnected(loser, node))
  const hasOnlyQuorum = isQuorate(state, loser) && winners.every(lacksQuorum)
  if (primary || hasOnlyQuorum) {
    refuseVolume(
      volume,
      `is up to date on node ${discardNode}: its data cannot be discarded`,
      primary ? `it is in sync with the primary on ${primary.node}` : 'only its side has quorum',
      `the diverged data is on ${winners.map(({ node }) => node).join(', ')}`,
    )
  }

  const message = `${discardNode} discards its changes; ${sidesOf([loser, ...winners])}`
  const told = withCondition(volume, 'ChangesGivenUp', message, stamp.now)
  putVolume(draft, withStatus(told, { discardingNode: discardNode }))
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

function hasSplitBrain({ status }: Volume): boolean {
  return status.conditions.some(({ status: is, type }) => type === CONDITION && is === 'True')
}

/** Whether either of two nodes reports that they have stopped trying to connect. */
function areApart(one: Replica, other: Replica): boolean {
  if (isConnected(one, other.node) || isConnected(other, one.node)) return false
  return standsAlone(one, other.node) || standsAlone(other, one.node)
}

/**
 * A dropped connection alone is no split brain. DRBD 9 also drops it when it meets a stale primary,
 * and every connection is StandAlone for a moment after a boot.
 */
function haveDiverged(one: Replica, other: Replica): boolean {
  if (!areApart(one, other)) return false

  const sides = [one, other]
  if (sides.some(({ replication }) => replication?.disk === 'Inconsistent')) return false
  if (sides.every(({ replication }) => replication?.quorum === undefined)) return true

  // DRBD itself resyncs a side without quorum from the side that has it.
  if (lacksQuorum(one) !== lacksQuorum(other)) return false
  return outOfSyncBytes(one, other.node) > 0 && outOfSyncBytes(other, one.node) > 0
}

function lacksQuorum({ replication }: Replica): boolean {
  return replication?.quorum === false
}

function standsAlone({ replication }: Replica, node: string): boolean {
  const peers = replication?.peers ?? []
  return peers.some((peer) => peer.node === node && peer.connection === 'StandAlone')
}

/** "64 MiB differ on n1, heard last at …; …". */
function sidesOf(replicas: readonly Replica[]): string {
  return replicas
    .map((one) => {
      const others = replicas.filter((other) => other !== one)
      const bytes = Math.max(0, ...others.map(({ node }) => outOfSyncBytes(one, node)))
      const role = one.replication?.role === 'Primary' ? 'in use' : 'not in use'
      const heard = new Date(one.reportedAt ?? 0).toISOString()
      return `${one.node} has ${formatSize(bytes)} out of sync, is ${role}, last seen at ${heard}`
    })
    .join('; ')
}

/** After a report: the condition follows what nodes say, with an event when it becomes true. */
export function updateSplitBrainCondition(draft: Draft, volume: Volume, seen: Replica): Volume {
  const { discardingNode, initialized, move } = volume.status
  // Replicas cannot diverge before the volume is initialized, and the nodes of a move are
  // disconnected on purpose.
  if (!initialized || move) return volume

  const isKnown = hasSplitBrain(volume)
  const others = dataReplicas(volume).filter(({ node }) => node !== seen.node)
  if (!isDiskful(seen) || others.length === 0) return volume

  const apart = others.filter((other) => haveDiverged(seen, other))
  if (isKnown && others.every(({ node }) => isConnected(seen, node))) {
    return withCondition(volume, 'Connected', '', draft.stamp.now)
  }

  if (isKnown || apart.length === 0 || discardingNode !== undefined) return volume

  const { name } = volume.meta
  const way = `keelson volume resolve ${name} --discard NODE`
  const message = `${sidesOf([seen, ...apart])}; choose whose changes to discard: ${way}`
  draft.event('Warning', CONDITION, `volume/${name}`, message)
  return withCondition(volume, 'WentApart', message, draft.stamp.now)
}

function withCondition(volume: Volume, reason: string, message: string, now: number): Volume {
  const status = reason === 'Connected' ? 'False' : 'True'
  const condition = { type: CONDITION, status, reason, message } as const
  return withStatus(volume, { conditions: setCondition(volume.status.conditions, condition, now) })
}

/**
 * Rebuilds the replicas of long-offline nodes and long-failed pools from the surviving replicas. If
 * many nodes are offline, a network or coordinator failure is more likely, so healing pauses.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type Node, plural, type Replica, setCondition, type Volume } from '@keelson/shared/model'
import { findConflict, type NodeLossPolicy, preemptOperations } from '../../../operations/index.ts'
import {
  countByPhase,
  createDraft,
  createSelection,
  type Draft,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { currentOffConfirmation, isOnline, isShutDown, requireFound } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { isImageCopy } from '../image-copy/index.ts'
import { addReplica } from '../replica/add.ts'
import { describeReplicaLocations } from '../replica/allocation.ts'
import { longFailedPools } from '../replica/failed-pools.ts'
import { findMovableReplica } from '../replica/move-source.ts'
import { beginMove } from '../replica/move-start.ts'
import { writesNeedQuorum } from '../replica/possible-writers.ts'
import { dataReplicas } from '../replica/preconditions.ts'
import { requireRemovable } from '../replica/removal.ts'
import { restoreSpread } from '../replica/restore-spread.ts'
import { findWriter } from '../replica/safety-rule.ts'
import { reconcileTiebreaker } from '../replica/tiebreaker.ts'
import { isConfirmedOff, isLongOffline, isNodeLost, isUsedOn } from '../replica/unreachable-node.ts'
import {
  findReplica,
  HEALED,
  putVolume,
  touchNodes,
  volumeSubject,
  withoutAttachment,
  withStatus,
} from '../replica/volume-record.ts'
import { replicationSettings } from '../replication/settings.ts'

/** Nodes that have been silent for so long that what was on them is replaced. */
export function lostNodes(state: StateView, now: number): readonly Node[] {
  if (!replicationSettings(state).heal || isShutDown(state)) return []
  return offline(state.nodes).filter(
    ({ meta }) => meta.deletionRequestedAt === undefined && isLongOffline(state, meta.name, now),
  )
}

/** Why nothing is replaced at present; undefined if it is. */
export function whyNotHealing(state: StateView): string | undefined {
  if (isShutDown(state)) return 'the cluster is shut down'

  const { healMaximumOfflinePercent: most } = replicationSettings(state)
  const counts = countByPhase(state.nodes)
  const [all, away] = [state.nodes.size - (counts.get('Pending') ?? 0), counts.get('Offline') ?? 0]
  if (away * 100 <= all * most) return undefined
  return `${away} of ${all} nodes are offline, more than ${most} %`
}

/** How long a node may be offline before it is replaced. Infinite while healing is off or held. */
export function healingDelayMs(state: StateView, node: string): number {
  const { maintenanceUntil = 0, offlineSince = maintenanceUntil } =
    state.nodes.get(node)?.status ?? {}

  const { heal, healAfterMs } = replicationSettings(state)
  return heal && whyNotHealing(state) === undefined
    ? Math.max(healAfterMs, maintenanceUntil - offlineSince)
    : Number.POSITIVE_INFINITY
}

/** Operations give up on a node when healing does. */
export const NODE_LOSS_POLICY: NodeLossPolicy = {
  healingDelayMs,
  isConfirmedOff: (state, node) => currentOffConfirmation(state.nodes.get(node)) !== undefined,
}

/** Whether the node's `REPLACED` condition is missing or out of date. */
export function isHealingConditionStale(state: StateView, node: Node): boolean {
  const reason = node.status.conditions.find(({ type }) => type === REPLACED)?.reason
  return reason !== (whyNotHealing(state) === undefined ? 'HostGone' : 'ManyOffline')
}

/** Notes at an unreachable node whether what was on it is replaced, with an event. */
export function decideJudgeLostNode(
  state: StateView,
  { node: name, stamp }: CommandOf<'JudgeLostNode'>,
): Decision {
  const draft = createDraft(state, stamp)
  const node = lostNodes(state, stamp.now).find(({ meta }) => meta.name === name)
  if (!node || !isHealingConditionStale(state, node)) return draft.decision({ name })

  const why = whyNotHealing(state)
  const minutes = Math.floor((stamp.now - (node.status.offlineSince ?? stamp.now)) / 60_000)
  const message = why
    ? `not replaced: ${why}`
    : `offline for ${minutes} min: ${countsOf(state, name)}`

  const condition = {
    type: REPLACED,
    status: why ? ('False' as const) : ('True' as const),
    message,
    reason: why ? 'ManyOffline' : 'HostGone',
  }

  const conditions = setCondition(node.status.conditions, condition, stamp.now)
  draft.put('node', name, { ...node, status: { ...node.status, conditions } })

  const type = why ? 'Warning' : 'Normal'
  draft.event(type, why ? 'HealingHeld' : 'HealingStarted', `node/${name}`, message)
  return draft.decision({ name })
}

/** "to be rebuilt elsewhere: 12 replicas; without another replica: a, b, c". */
function countsOf(state: StateView, node: string): string {
  const replaced = replaceableVolumes(state, node).length
  const alone = [...state.nodeIndex.volumesOn(node)].sort().filter((name) => {
    const copies = dataReplicas(state.volumes.get(name)!)
    return copies.length === 1 && copies[0]!.node === node && !isImageCopy(name)
  })

  const some = `${alone.slice(0, 10).join(', ')}${alone.length > 10 ? ', …' : ''}`
  return [
    `to be rebuilt elsewhere: ${plural(replaced, 'replica')}`,
    ...(alone.length > 0 ? [`without another replica: ${some}`] : []),
  ].join('; ')
}

/** The volumes to heal for a lost node. An operation that refuses healing reacts first. */
export function lostReplicas(state: StateView, node: string): readonly string[] {
  return replaceableVolumes(state, node).filter((name) => canHeal(state, name))
}

/** The volumes to heal because their replica's pool has failed, by node. */
export function replicasOfFailedPools(
  state: StateView,
  now: number,
): ReadonlyMap<string, readonly string[]> {
  const volumesByNode = new Map<string, readonly string[]>()

  for (const { meta, spec } of longFailedPools(state, now)) {
    const volumes = lostReplicas(state, spec.node).filter(
      (name) => findReplica(state.volumes.get(name)!, spec.node)?.pool === meta.name,
    )

    volumesByNode.set(spec.node, volumes.concat(volumesByNode.get(spec.node) ?? []))
  }

  return volumesByNode
}

function canHeal(state: StateView, name: string): boolean {
  return !findConflict(state, `volume/${name}`, 'heal')
}

/** The volumes that have a replica or tiebreaker on the node, and data on another. */
function replaceableVolumes(state: StateView, node: string): readonly string[] {
  return [...state.nodeIndex.volumesOn(node)].sort().filter((name) => {
    const volume = state.volumes.get(name)!
    const own = findReplica(volume, node)
    if (!own || own.phase === 'Deleting' || own.role === 'Diskless') return false
    return dataReplicas(volume).some((copy) => copy.node !== node)
  })
}

/**
 * Volumes that have fewer copies than they should, because a node was forgotten, or no tiebreaker
 * beside an even number, because a copy has taken its place or no node was there for it.
 */
export function underReplicatedVolumes(state: StateView): readonly string[] {
  return short(state.volumes)
    .map(({ meta }) => meta.name)
    .filter((name) => canHeal(state, name))
}

const short = createSelection(isShort)
const offline = createSelection(({ status }: Node) => status.phase === 'Offline')

function isShort(volume: Volume): boolean {
  return (
    volume.status.phase !== 'Deleting' &&
    (lacksCopy(volume) || hasWrongParity(volume) || isCrowded(volume))
  )
}

function isCrowded({ status }: Volume): boolean {
  return status.crowdedNodes !== undefined && status.phase === 'Ready'
}

function lacksCopy(volume: Volume): boolean {
  const copies = dataReplicas(volume)
  return copies.length < volume.spec.replicas && copies[0]?.drbdNodeId !== undefined
}

/** Whether a tiebreaker is missing, or is left beside an odd number of replicas. */
function hasWrongParity(volume: Volume): boolean {
  const { replicas } = volume.status
  const isThere = replicas.some(({ phase, role }) => role === 'TieBreaker' && phase !== 'Deleting')
  const copies = dataReplicas(volume)
  const isEven = copies.length % 2 === 0
  return copies.length > 0 && isThere !== isEven && copies.every(({ phase }) => phase === 'Ready')
}

/** Begins to make a lost or missing replica again, or notes at the volume why it cannot be. */
export function decideHealVolume(
  state: StateView,
  { node, stamp, volume: name }: CommandOf<'HealVolume'>,
): Decision {
  const draft = createDraft(state, stamp)
  const volume = state.volumes.get(name)
  if (!volume || !isMeant(state, name, node, stamp.now)) return draft.decision({ name })

  if (node === '' && !lacksCopy(volume)) {
    const hasChanged = hasWrongParity(volume) && restoreParity(draft, volume)
    if (!hasChanged && isCrowded(volume)) restoreSpread(draft, volume)
    return draft.decision({ name })
  }

  try {
    const operation =
      node === ''
        ? addReplica(draft, { stamp, volume: name, node: '', pool: '' }, 'heal').operation
        : replace(draft, volume, node)

    const healing = requireFound(draft.get('volume', name), 'volume', name)
    const conditions = healing.status.conditions.filter(({ type }) => type !== HEALED)
    putVolume(draft, withStatus(healing, { conditions }))
    return draft.decision({ name, operation })
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error
    return noteWhyNot(state, stamp, volume, error.message)
  }
}

/** Adds or removes the tiebreaker. False if that is not possible now. */
function restoreParity(draft: Draft, volume: Volume): boolean {
  const { name } = volume.meta
  const next = findConflict(draft.state, volumeSubject(volume), 'add-tiebreaker')
    ? volume
    : reconcileTiebreaker(draft, volume)
  if (next === volume) return false

  putVolume(draft, next)
  touchNodes(draft, next)
  draft.event(
    'Normal',
    dataReplicas(next).length % 2 === 0 ? 'TieBreakerAdded' : 'TieBreakerRemoved',
    `volume/${name}`,
    describeReplicaLocations(next.status.replicas),
  )

  return true
}

/** What was true when this was asked for may not be any more. */
function isMeant(state: StateView, volume: string, node: string, now: number): boolean {
  if (!canHeal(state, volume)) return false
  if (node === '') return isShort(state.volumes.get(volume)!)
  if (whyNotHealing(state) !== undefined) return false
  if (replicasOfFailedPools(state, now).get(node)?.includes(volume)) return true

  const isLost = lostNodes(state, now).some(({ meta }) => meta.name === node)
  return isLost && replaceableVolumes(state, node).includes(volume)
}

function requireLost(state: StateView, volume: Volume, node: string): void {
  if (isNodeLost(state, volume, node)) return

  refuseVolume(
    volume,
    `keeps its replica on ${node}: the agent is unreachable, but DRBD peers are still connected`,
  )
}

function findReplaceable(state: StateView, volume: Volume, node: string): Replica {
  const own = findReplica(volume, node)!

  if (!isOnline(state, node)) {
    requireLost(state, volume, node)
  } else if (isUsedOn(volume, node)) {
    // A new voter would take the majority from the replicas that are current only because of it.
    // A node without its pool does not connect to new peers either.
    const release =
      state.nodeIndex.vmsOf(volume.meta.name).size > 0
        ? 'stop and start its VM'
        : 'detach the volume'

    const remedy = `restore the pool, ${release}, or run: keelson pool delete ${node}/${own.pool} --lost`
    refuseVolume(volume, `is attached on ${node}, whose pool has failed; ${remedy}`)
  } else {
    findMovableReplica(state, volume, node)
  }

  requireRemovable(state, volume, own)
  return own
}

function replace(draft: Draft, volume: Volume, node: string): string {
  const { state, stamp } = draft
  const own = findReplaceable(state, volume, node)
  const request = { stamp, volume: volume.meta.name, fromNode: node, toNode: '', toPool: '' }

  // A replica that is parked while it is replaced cannot be attached; a node that is off needs no
  // attachment.
  const freed = isConfirmedOff(state, volume, node)
    ? withoutFencedWriter(state, volume, node)
    : volume

  const { operation } = beginMove(draft, freed, own, request)
  preemptOperations(
    draft,
    volumeSubject(volume),
    'heal',
    `the replacement of the replica on ${node}`,
  )

  return operation
}

/** Fencing gives up what a node wrote alone without quorum. The record has to say so. */
function withoutFencedWriter(state: StateView, volume: Volume, node: string): Volume {
  const detached = withoutAttachment(volume, node)
  const writer = findWriter(volume, node)
  if (!writer || writesNeedQuorum(state, volume, writer)) return detached

  return withStatus(detached, { discardingNode: volume.status.discardingNode ?? node })
}

function noteWhyNot(
  state: StateView,
  stamp: Draft['stamp'],
  volume: Volume,
  message: string,
): Decision {
  const draft = createDraft(state, stamp)
  const { name } = volume.meta
  const before = volume.status.conditions
  const why = { type: HEALED, status: 'False', reason: 'Blocked', message } as const
  const conditions = setCondition(before, why, stamp.now)
  if (conditions === before) return draft.decision({ name })

  putVolume(draft, withStatus(volume, { conditions }))
  draft.event('Warning', 'HealingBlocked', `volume/${name}`, message)
  return draft.decision({ name })
}

/** Condition of an unreachable node: whether what was on it is replaced. */
export const REPLACED = 'Replaced'

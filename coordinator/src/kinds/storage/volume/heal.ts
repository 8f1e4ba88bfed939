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
  dataReplicas,
  isLimitedToTwoNodes,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { currentOffConfirmation, isOnline, isShutDown, requireFound } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { isImageCopy } from '../image-copy/index.ts'
import { addReplica } from '../replica/add.ts'
import { longFailedPools } from '../replica/failed-pools.ts'
import { gather, needsGathering, volumesToGather } from '../replica/gather.ts'
import { findMovableReplica } from '../replica/move-source.ts'
import { beginMove } from '../replica/move-start.ts'
import { requireRemovable } from '../replica/removal.ts'
import { restoreSpread } from '../replica/restore-spread.ts'
import { repairSnapshots, volumesLackingSnapshots } from '../replica/snapshot-repair.ts'
import { findReplica, withStatus } from '../replica/status.ts'
import { isConfirmedOff, isLongOffline, isNodeLost, isUsedOn } from '../replica/unreachable-node.ts'
import { HEALED, putVolume, volumeSubject, withoutAttachment } from '../replica/volume-record.ts'
import { replicationSettings } from '../replication/settings.ts'

/** The nodes that have been offline long enough for their replicas to be rebuilt elsewhere. */
export function lostNodes(state: StateView, now: number): readonly Node[] {
  if (!replicationSettings(state).heal || isShutDown(state)) return []
  return offlineNodes(state.nodes).filter(
    ({ meta }) => meta.deletionRequestedAt === undefined && isLongOffline(state, meta.name, now),
  )
}

/** Why healing is paused for the whole cluster; undefined if it is not. */
export function whyNotHealing(state: StateView): string | undefined {
  if (isShutDown(state)) return 'the cluster is shut down'

  const { healMaximumOfflinePercent: maxPercent } = replicationSettings(state)
  const counts = countByPhase(state.nodes)
  const nodeCount = state.nodes.size - (counts.get('Pending') ?? 0)
  const offlineCount = counts.get('Offline') ?? 0
  if (offlineCount * 100 <= nodeCount * maxPercent) return undefined
  return `${offlineCount} of ${nodeCount} nodes are offline, more than ${maxPercent} %`
}

/**
 * How long a node may be offline before its replicas are rebuilt elsewhere: the configured delay,
 * or until its maintenance window ends if that is later. Infinite while healing is off or paused.
 */
export function healingDelayMs(state: StateView, node: string): number {
  // For a node that is not offline, the defaults make the maintenance window add nothing.
  const { maintenanceUntil = 0, offlineSince = maintenanceUntil } =
    state.nodes.get(node)?.status ?? {}

  const { heal, healAfterMs } = replicationSettings(state)
  return heal && whyNotHealing(state) === undefined
    ? Math.max(healAfterMs, maintenanceUntil - offlineSince)
    : Number.POSITIVE_INFINITY
}

/** Operations treat an offline node as lost after the same delay as healing. */
export const NODE_LOSS_POLICY: NodeLossPolicy = {
  healingDelayMs,
  isConfirmedOff: (state, node) => currentOffConfirmation(state.nodes.get(node)) !== undefined,
}

/**
 * Whether a lost node's condition is missing, or no longer says correctly whether its replicas are
 * being rebuilt ("HostGone") or healing is paused ("ManyOffline").
 */
export function isHealingConditionStale(state: StateView, node: Node): boolean {
  const reason = node.status.conditions.find(({ type }) => type === REPLACED)?.reason
  return reason !== (whyNotHealing(state) === undefined ? 'HostGone' : 'ManyOffline')
}

/** Records in a condition and an event whether a lost node's replicas are being rebuilt. */
export function decideJudgeLostNode(
  state: StateView,
  { node: name, stamp }: CommandOf<'JudgeLostNode'>,
): Decision {
  const draft = createDraft(state, stamp)
  const node = lostNodes(state, stamp.now).find(({ meta }) => meta.name === name)
  if (!node || !isHealingConditionStale(state, node)) return draft.decision({ name })

  // Healing can be paused for the whole cluster, such as when too many nodes are offline at once.
  const pauseReason = whyNotHealing(state)
  const minutes = Math.floor((stamp.now - (node.status.offlineSince ?? stamp.now)) / 60_000)
  const message = pauseReason
    ? `not replaced: ${pauseReason}`
    : `offline for ${minutes} min: ${summarizeLostReplicas(state, name)}`

  const condition = {
    type: REPLACED,
    status: pauseReason ? ('False' as const) : ('True' as const),
    message,
    reason: pauseReason ? 'ManyOffline' : 'HostGone',
  }

  const conditions = setCondition(node.status.conditions, condition, stamp.now)
  draft.put('node', name, { ...node, status: { ...node.status, conditions } })

  const type = pauseReason ? 'Warning' : 'Normal'
  draft.event(type, pauseReason ? 'HealingHeld' : 'HealingStarted', `node/${name}`, message)
  return draft.decision({ name })
}

/**
 * Summarizes what a lost node held, such as "to be rebuilt elsewhere: 12 replicas; without another
 * replica: a, b, c".
 */
function summarizeLostReplicas(state: StateView, node: string): string {
  const replaceableCount = replaceableVolumes(state, node).length
  const unrecoverable = [...state.nodeIndex.volumesOn(node)].sort().filter((name) => {
    const diskful = dataReplicas(state.volumes.get(name)!)
    return diskful.length === 1 && diskful[0]!.node === node && !isImageCopy(name)
  })

  const names = `${unrecoverable.slice(0, 10).join(', ')}${unrecoverable.length > 10 ? ', …' : ''}`
  return [
    `to be rebuilt elsewhere: ${plural(replaceableCount, 'replica')}`,
    ...(unrecoverable.length > 0 ? [`without another replica: ${names}`] : []),
  ].join('; ')
}

/**
 * The volumes whose replica on a lost node can be rebuilt now. A volume is left out while one of
 * its running operations conflicts with healing.
 */
export function volumesToHeal(state: StateView, node: string): readonly string[] {
  return replaceableVolumes(state, node).filter((name) => canHeal(state, name))
}

/** The volumes to heal because their replica's pool has failed, by node. */
export function replicasOfFailedPools(
  state: StateView,
  now: number,
): ReadonlyMap<string, readonly string[]> {
  const volumesByNode = new Map<string, readonly string[]>()

  for (const { meta, spec } of longFailedPools(state, now)) {
    const volumes = volumesToHeal(state, spec.node).filter(
      (name) => findReplica(state.volumes.get(name)!, spec.node)?.pool === meta.name,
    )

    volumesByNode.set(spec.node, volumes.concat(volumesByNode.get(spec.node) ?? []))
  }

  return volumesByNode
}

function canHeal(state: StateView, name: string): boolean {
  return !findConflict(state, `volume/${name}`, 'heal')
}

/** The volumes that have a replica on the node, and data on another. */
function replaceableVolumes(state: StateView, node: string): readonly string[] {
  return [...state.nodeIndex.volumesOn(node)].sort().filter((name) => {
    const volume = state.volumes.get(name)!
    const replica = findReplica(volume, node)
    if (!replica || replica.phase === 'Deleting' || replica.role === 'Diskless') return false
    return dataReplicas(volume).some((other) => other.node !== node)
  })
}

/**
 * The volumes that need healing regardless of node state: they lack a replica, as after a node's
 * deletion, have two replicas in one failure domain, have a replica without their snapshots, or
 * lack one beside their VM or its other volumes.
 */
export function underReplicatedVolumes(state: StateView): readonly string[] {
  const names = volumesNeedingRepair(state.volumes).map(({ meta }) => meta.name)
  return [
    ...new Set([...names, ...volumesToCopySnapshotsFor(state), ...volumesToGather(state)]),
  ].filter((name) => canHeal(state, name))
}

function volumesToCopySnapshotsFor(state: StateView): readonly string[] {
  return replicationSettings(state).heal && !isShutDown(state) ? volumesLackingSnapshots(state) : []
}

const volumesNeedingRepair = createSelection(needsRepair)
const offlineNodes = createSelection(({ status }: Node) => status.phase === 'Offline')

/**
 * Whether the volume has too few replicas, or two that a move has left in one failure domain.
 */
function needsRepair(volume: Volume): boolean {
  return volume.status.phase !== 'Deleting' && (lacksReplica(volume) || isCrowded(volume))
}

/** Whether a Ready volume has two replicas that an interrupted move left in one failure domain. */
function isCrowded({ status }: Volume): boolean {
  return status.crowdedNodes !== undefined && status.phase === 'Ready'
}

/** Whether a DRBD volume has fewer data replicas than its spec asks for. */
function lacksReplica(volume: Volume): boolean {
  const diskful = dataReplicas(volume)
  return diskful.length < volume.spec.replicas && diskful[0]?.drbdNodeId !== undefined
}

/**
 * Starts to rebuild the volume's replica on the lost `node` elsewhere. If `node` is empty, adds a
 * missing replica instead, or else corrects the spread or the snapshots. If a
 * rebuild is refused, records the reason in the volume's Healed condition.
 */
export function decideHealVolume(
  state: StateView,
  { node, stamp, volume: name }: CommandOf<'HealVolume'>,
): Decision {
  const draft = createDraft(state, stamp)
  const volume = state.volumes.get(name)
  if (!volume || !isHealingDue(state, name, node, stamp.now)) return draft.decision({ name })

  const replacesLostReplica = node !== ''
  if (!replacesLostReplica && !lacksReplica(volume)) {
    // Make one repair at a time: first where the replicas are, then the snapshots.
    gather(draft, volume)
    if (draft.get('volume', name) === volume && isCrowded(volume)) restoreSpread(draft, volume)

    const isUnchanged = draft.get('volume', name) === volume
    if (isUnchanged && volumesToCopySnapshotsFor(state).includes(name)) {
      repairSnapshots(draft, volume)
    }

    return draft.decision({ name })
  }

  try {
    const anyLocation = { node: '', pool: '' }
    const operation = replacesLostReplica
      ? replaceReplica(draft, volume, node)
      : addReplica(draft, { stamp, volume: name, ...anyLocation }, 'heal').operation

    // Healing has started, so remove the condition that said why it was blocked.
    const healing = requireFound(draft.get('volume', name), 'volume', name)
    const conditions = healing.status.conditions.filter(({ type }) => type !== HEALED)
    putVolume(draft, withStatus(healing, { conditions }))
    return draft.decision({ name, operation })
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error
    return recordHealingBlocked(state, stamp, volume, error.message)
  }
}

/**
 * Checks again that healing is due, because the state may have changed since it was requested.
 * `node` has the replica to replace, and is empty for a repair that concerns no particular node.
 */
function isHealingDue(state: StateView, volume: string, node: string, now: number): boolean {
  if (!canHeal(state, volume)) return false

  if (node === '') {
    return (
      needsRepair(state.volumes.get(volume)!) ||
      needsGathering(state, state.volumes.get(volume)!) ||
      volumesToCopySnapshotsFor(state).includes(volume)
    )
  }

  if (whyNotHealing(state) !== undefined) return false
  if (replicasOfFailedPools(state, now).get(node)?.includes(volume)) return true

  const isLost = lostNodes(state, now).some(({ meta }) => meta.name === node)
  return isLost && replaceableVolumes(state, node).includes(volume)
}

/** Raises FAILED_PRECONDITION if a peer still replicates with the offline node. */
function requireLost(state: StateView, volume: Volume, node: string): void {
  if (isNodeLost(state, volume, node)) return

  refuseVolume(
    volume,
    `keeps its replica on ${node}: the agent is unreachable, but DRBD peers are still connected`,
  )
}

/**
 * Returns the replica that healing is to replace, on a node that is offline or whose pool has
 * failed. Raises FAILED_PRECONDITION if replacing it is not safe now.
 */
function findReplaceable(state: StateView, volume: Volume, node: string): Replica {
  const replica = findReplica(volume, node)!

  if (!isOnline(state, node)) {
    requireLost(state, volume, node)
  } else if (isUsedOn(volume, node)) {
    // The pool has failed, but the node still uses the volume. Its agent does not reconfigure DRBD
    // without the pool, so it would not connect to a new replica.
    const release =
      state.nodeIndex.vmsOf(volume.meta.name).size > 0
        ? 'stop and start its VM'
        : 'detach the volume'

    const remedy = `restore the pool, ${release}, or run: keelson pool delete ${node}/${replica.pool} --lost`
    refuseVolume(volume, `is attached on ${node}, whose pool has failed; ${remedy}`)
  } else {
    // Called only for its checks, which raise an error if the replica cannot move.
    findMovableReplica(state, volume, node)
  }

  requireRemovable(state, volume, replica)
  return replica
}

/** Starts a move that rebuilds the node's replica elsewhere, and returns the operation's name. */
function replaceReplica(draft: Draft, volume: Volume, node: string): string {
  const { state, stamp } = draft
  const replica = findReplaceable(state, volume, node)

  // An empty target node and pool leave the choice to the scheduler.
  const request = { stamp, volume: volume.meta.name, fromNode: node, toNode: '', toPool: '' }

  // A fenced node no longer needs its attachment. On DRBD 8.4 none can keep it, because its replica
  // is retired for the move. The checks above have shown that it cannot write.
  const losesAttachment = isConfirmedOff(state, volume, node) || isLimitedToTwoNodes(state, volume)
  const detached = losesAttachment ? withoutAttachment(volume, node) : volume

  const { operation } = beginMove(draft, detached, replica, request)
  preemptOperations(
    draft,
    volumeSubject(volume),
    'heal',
    `the replacement of the replica on ${node}`,
  )

  return operation
}

/** Records why a volume cannot be healed, with a warning event whenever the reason changes. */
function recordHealingBlocked(
  state: StateView,
  stamp: Draft['stamp'],
  volume: Volume,
  message: string,
): Decision {
  const draft = createDraft(state, stamp)
  const { name } = volume.meta
  const before = volume.status.conditions
  const condition = { type: HEALED, status: 'False', reason: 'Blocked', message } as const
  const conditions = setCondition(before, condition, stamp.now)
  if (conditions === before) return draft.decision({ name })

  putVolume(draft, withStatus(volume, { conditions }))
  draft.event('Warning', 'HealingBlocked', `volume/${name}`, message)
  return draft.decision({ name })
}

/** The type of the node condition that says whether a lost node's replicas are being rebuilt. */
export const REPLACED = 'Replaced'

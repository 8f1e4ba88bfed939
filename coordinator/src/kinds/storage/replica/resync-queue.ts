/**
 * Queues DRBD resyncs, so that nodes keep bandwidth for their workloads. Nodes start and report
 * resyncs themselves; those that must wait are listed in the volume's `resyncWaitingNodes`. The
 * order is: administrator priority, fewest complete replicas, already running, soonest finished.
 */
import { isDiskful, type Replica, type Resync, sameData, type Volume } from '@keelson/shared/model'
import {
  createDraft,
  createSelection,
  dataReplicas,
  isReplicated,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, refuseStillDeleting } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { replicationSettings } from '../replication/settings.ts'
import { withStatus } from './status.ts'
import { putVolume, touchNodes } from './volume-record.ts'

/** A resync in the queue, without its speed. */
export interface QueuedResync extends Omit<Resync, 'expectedAt' | 'rateBytes'> {
  /** Whether the resync may proceed, regardless of its current state on the node. */
  readonly hasTurn: boolean
  /** When the node reported the remaining amount. */
  readonly reportedAt: number
}

interface ReportedResync extends Omit<QueuedResync, 'hasTurn' | 'state' | 'volume'> {
  readonly volume: Volume
  readonly isRunning: boolean
  readonly isWaiting: boolean
  readonly readyReplicas: number
}

/**
 * Volumes changed per command; each writes its record and the desired state of up to seven nodes.
 */
const VOLUMES_PER_COMMAND = 12

/**
 * All running, waiting and paused resyncs, in queue order. A resync may proceed (`hasTurn`) if it
 * is not paused, and the resyncs ahead of it leave its volume and a slot on both nodes free.
 */
export function resyncQueue(state: StateView): readonly QueuedResync[] {
  const { resyncPaused, resyncsPerNode } = replicationSettings(state)
  const usedSlotsByNode = new Map<string, number>()
  const resyncingVolumes = new Set<Volume>()
  const resyncs = volumesWithUnreadyReplica(state.volumes).flatMap((volume) =>
    reportedResyncs(state, volume),
  )

  return resyncs.sort(compareQueueOrder).map((resync) => {
    const { isRunning, isWaiting, volume, readyReplicas: _, ...details } = resync
    const nodes = [resync.fromNode, resync.toNode]
    const isPaused = resyncPaused || volume.status.resyncPaused === true
    const hasSlots = nodes.every((node) => (usedSlotsByNode.get(node) ?? 0) < resyncsPerNode)

    // A source that serves two targets can overwrite a new write on one of them with old data.
    const hasTurn = !isPaused && hasSlots && !resyncingVolumes.has(volume)
    if (hasTurn) {
      resyncingVolumes.add(volume)
      for (const node of nodes) usedSlotsByNode.set(node, (usedSlotsByNode.get(node) ?? 0) + 1)
    }

    // `isRunning` is what DRBD reports, and `isWaiting` means that the node is still told to wait.
    const activeState = hasTurn && isRunning && !isWaiting ? 'Running' : 'Waiting'
    return {
      ...details,
      volume: volume.meta.name,
      hasTurn,
      state: isPaused ? 'Paused' : activeState,
    }
  })
}

const volumesWithUnreadyReplica = createSelection(({ status }: Volume) =>
  status.replicas.some((replica) => replica.phase !== 'Ready' && replica.replication !== undefined),
)

const volumesWithWaitingNodes = createSelection(
  ({ status }: Volume) => !!status.resyncWaitingNodes?.length,
)

/** The volume's incoming resyncs. Offline nodes are left out, as they cannot be told to pause. */
function reportedResyncs(state: StateView, volume: Volume): readonly ReportedResync[] {
  const { resyncPriority: priority = 0, resyncWaitingNodes = [] } = volume.status
  const resyncs = volume.status.replicas.flatMap((replica): ReportedResync[] => {
    const { node: toNode, phase, reportedAt = 0 } = replica
    if (phase === 'Ready' || phase === 'Deleting' || !isDiskful(replica)) return []
    if (state.nodes.get(toNode)?.status.phase !== 'Online') return []

    const source = syncSourceOf(replica)
    if (!source) return []

    const { node: fromNode, outOfSyncBytes: remainingBytes, replication } = source
    return [
      {
        volume,
        toNode,
        fromNode,
        remainingBytes,
        reportedAt,
        priority,
        // Filled in below, so that the replicas are counted only for volumes with a resync.
        readyReplicas: 0,
        isRunning: replication === 'SyncTarget',
        isWaiting: resyncWaitingNodes.includes(toNode),
      },
    ]
  })
  if (resyncs.length === 0) return resyncs

  const readyReplicas = dataReplicas(volume).filter(({ phase }) => phase === 'Ready').length
  return resyncs.map((resync) => ({ ...resync, readyReplicas }))
}

/** The peer that the replica syncs from. An active source is preferred to a paused source. */
function syncSourceOf({ replication }: Replica) {
  const peers = replication?.peers ?? []
  return (
    peers.find((peer) => peer.replication === 'SyncTarget') ??
    peers.find((peer) => peer.replication === 'PausedSyncT')
  )
}

/**
 * Orders resyncs by highest priority, then fewest Ready replicas, then running before waiting, then
 * least remaining data, and finally by name.
 */
function compareQueueOrder(a: ReportedResync, b: ReportedResync): number {
  return (
    b.priority - a.priority ||
    a.readyReplicas - b.readyReplicas ||
    Number(a.isWaiting) - Number(b.isWaiting) ||
    a.remainingBytes - b.remainingBytes ||
    (`${a.volume.meta.name}/${a.toNode}` < `${b.volume.meta.name}/${b.toNode}` ? -1 : 1)
  )
}

/**
 * Finds the volumes whose stored `resyncWaitingNodes` no longer matches the resync queue. Maps each
 * volume's name to the nodes whose resync should be waiting now.
 */
export function staleResyncWaits(state: StateView): ReadonlyMap<string, readonly string[]> {
  const waiting = new Map<string, string[]>()
  for (const { hasTurn, toNode, volume } of resyncQueue(state)) {
    const nodes = waiting.get(volume) ?? []
    waiting.set(volume, hasTurn ? nodes : [...nodes, toNode].sort())
  }

  // A volume that has left the queue should have no waiting nodes.
  for (const { meta } of volumesWithWaitingNodes(state.volumes)) {
    waiting.set(meta.name, waiting.get(meta.name) ?? [])
  }

  // Leave out the volumes whose stored list is already correct.
  for (const [name, expected] of waiting) {
    const { resyncWaitingNodes = [] } = state.volumes.get(name)!.status
    if (sameData(expected, resyncWaitingNodes)) waiting.delete(name)
  }

  return waiting
}

/**
 * Applies the resync queue to a batch of volumes: stores which of their nodes must wait for a free
 * resync slot, and notifies each node that starts or stops waiting.
 */
export function decideQueueResyncs(
  state: StateView,
  { stamp }: CommandOf<'QueueResyncs'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const [name, nodes] of [...staleResyncWaits(state)].slice(0, VOLUMES_PER_COMMAND)) {
    const volume = state.volumes.get(name)!
    const { replicas, resyncWaitingNodes = [] } = volume.status
    const waiting = nodes.length > 0 ? nodes : undefined
    putVolume(draft, withStatus(volume, { resyncWaitingNodes: waiting }))

    for (const { node } of replicas) {
      const startsOrStopsWaiting = nodes.includes(node) !== resyncWaitingNodes.includes(node)
      if (startsOrStopsWaiting) draft.touchNode(node)
    }
  }

  return draft.decision({ name: '' })
}

/** Pauses or resumes a volume's resyncs, or changes their priority. */
export function decideUpdateResync(
  state: StateView,
  { paused, priority, stamp, volume: name }: CommandOf<'UpdateResync'>,
): Decision {
  const volume = findVolume(state, name)
  if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', name)

  if (!isReplicated(volume)) {
    refuseVolume(volume, 'is not replicated, so it has no resync')
  }

  const draft = createDraft(state, stamp)
  const { resyncPaused = false, resyncPriority = 0 } = volume.status
  const isPaused = paused ?? resyncPaused
  const nextPriority = priority ?? resyncPriority
  if (isPaused === resyncPaused && nextPriority === resyncPriority) return draft.decision({ name })

  // The defaults, false and 0, are stored as absent fields.
  const requested = {
    resyncPaused: isPaused || undefined,
    resyncPriority: nextPriority || undefined,
  }

  putVolume(draft, withStatus(volume, requested))

  if (isPaused !== resyncPaused) {
    touchNodes(draft, volume)
    const reason = isPaused ? 'ResyncPaused' : 'ResyncResumed'
    draft.event('Normal', reason, `volume/${name}`, isPaused ? 'resync paused' : 'resync resumed')
  }

  return draft.decision({ name })
}

/**
 * Queues DRBD resyncs, so that nodes keep bandwidth for their workloads. Nodes start and report
 * resyncs themselves; those that must wait are listed in the volume's `resyncWaitingNodes`. The
 * order is: administrator priority, fewest complete replicas, already running, soonest finished.
 */
import { isDiskful, type Replica, type Resync, sameData, type Volume } from '@keelson/shared/model'
import { createDraft, createSelection, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, refuseStillDeleting } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { replicationSettings } from '../replication/settings.ts'
import { dataReplicas } from './preconditions.ts'
import { putVolume, touchNodes, withStatus } from './volume-record.ts'

/** A resync in the queue, without its speed. */
export interface QueuedResync extends Omit<Resync, 'expectedAt' | 'rateBytes'> {
  /** Whether the resync may proceed, regardless of its current state on the node. */
  readonly hasTurn: boolean
  /** When the node reported the remaining amount. */
  readonly reportedAt: number
}

interface Copy extends Omit<QueuedResync, 'hasTurn' | 'state' | 'volume'> {
  readonly volume: Volume
  readonly isRunning: boolean
  readonly isWaiting: boolean
  readonly wholeReplicas: number
}

/**
 * Volumes changed per command; each writes its record and the desired state of up to seven nodes.
 */
const VOLUMES_PER_COMMAND = 12

/** What is being copied or waits for that, in the order in which it goes. */
export function resyncQueue(state: StateView): readonly QueuedResync[] {
  const { resyncPaused, resyncsPerNode } = replicationSettings(state)
  const busy = new Map<string, number>()
  const copies = behind(state.volumes).flatMap((volume) => copiesInto(state, volume))
  return copies.sort(compare).map((copy) => {
    const { isRunning, isWaiting, volume, wholeReplicas: _, ...told } = copy
    const ends = [copy.fromNode, copy.toNode]
    const isPaused = resyncPaused || volume.status.resyncPaused === true
    const hasTurn = !isPaused && ends.every((node) => (busy.get(node) ?? 0) < resyncsPerNode)
    if (hasTurn) {
      for (const node of ends) busy.set(node, (busy.get(node) ?? 0) + 1)
    }

    const goesOn = hasTurn && isRunning && !isWaiting
    return {
      ...told,
      volume: volume.meta.name,
      hasTurn,
      state: isPaused ? 'Paused' : goesOn ? 'Running' : 'Waiting',
    }
  })
}

const behind = createSelection(({ status }: Volume) =>
  status.replicas.some((one) => one.phase !== 'Ready' && one.replication !== undefined),
)

const withWaiting = createSelection(({ status }: Volume) => !!status.resyncWaitingNodes?.length)

/** The incoming resyncs that nodes report; an offline node cannot be told to pause. */
function copiesInto(state: StateView, volume: Volume): readonly Copy[] {
  const { resyncPriority: priority = 0, resyncWaitingNodes = [] } = volume.status
  const copies = volume.status.replicas.flatMap((replica): Copy[] => {
    const { node: toNode, phase, reportedAt = 0 } = replica
    if (phase === 'Ready' || phase === 'Deleting' || !isDiskful(replica)) return []
    if (state.nodes.get(toNode)?.status.phase !== 'Online') return []

    const source = sourceFor(replica)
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
        wholeReplicas: 0,
        isRunning: replication === 'SyncTarget',
        isWaiting: resyncWaitingNodes.includes(toNode),
      },
    ]
  })
  if (copies.length === 0) return copies

  const wholeReplicas = dataReplicas(volume).filter(({ phase }) => phase === 'Ready').length
  return copies.map((copy) => ({ ...copy, wholeReplicas }))
}

/** The node that is the sync source; of several, the active one. */
function sourceFor({ replication }: Replica) {
  const peers = replication?.peers ?? []
  return (
    peers.find((peer) => peer.replication === 'SyncTarget') ??
    peers.find((peer) => peer.replication === 'PausedSyncT')
  )
}

function compare(a: Copy, b: Copy): number {
  return (
    b.priority - a.priority ||
    a.wholeReplicas - b.wholeReplicas ||
    Number(a.isWaiting) - Number(b.isWaiting) ||
    a.remainingBytes - b.remainingBytes ||
    (`${a.volume.meta.name}/${a.toNode}` < `${b.volume.meta.name}/${b.toNode}` ? -1 : 1)
  )
}

/** Volumes whose record does not say what the queue does, with the nodes that are to wait. */
export function staleResyncWaits(state: StateView): ReadonlyMap<string, readonly string[]> {
  const waiting = new Map<string, string[]>()
  for (const { hasTurn, toNode, volume } of resyncQueue(state)) {
    const nodes = waiting.get(volume) ?? []
    waiting.set(volume, hasTurn ? nodes : [...nodes, toNode].sort())
  }

  for (const { meta } of withWaiting(state.volumes)) {
    waiting.set(meta.name, waiting.get(meta.name) ?? [])
  }

  for (const [name, wanted] of waiting) {
    const { resyncWaitingNodes = [] } = state.volumes.get(name)!.status
    if (sameData(wanted, resyncWaitingNodes)) waiting.delete(name)
  }

  return waiting
}

/** Lets the next copies go on and the others wait; nothing if all is as it should be. */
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
      if (nodes.includes(node) !== resyncWaitingNodes.includes(node)) draft.touchNode(node)
    }
  }

  return draft.decision({ name: '' })
}

/** Holds the copies of a volume, lets them go on, or changes their place in the queue. */
export function decideUpdateResync(
  state: StateView,
  { paused, priority, stamp, volume: name }: CommandOf<'UpdateResync'>,
): Decision {
  const volume = findVolume(state, name)
  if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', name)

  if (!volume.status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)) {
    refuseVolume(volume, 'is not replicated, so it has no resync')
  }

  const draft = createDraft(state, stamp)
  const { resyncPaused = false, resyncPriority = 0 } = volume.status
  const isPaused = paused ?? resyncPaused
  const place = priority ?? resyncPriority
  if (isPaused === resyncPaused && place === resyncPriority) return draft.decision({ name })

  const wishes = { resyncPaused: isPaused || undefined, resyncPriority: place || undefined }
  putVolume(draft, withStatus(volume, wishes))

  if (isPaused !== resyncPaused) {
    touchNodes(draft, volume)
    const reason = isPaused ? 'ResyncPaused' : 'ResyncResumed'
    draft.event('Normal', reason, `volume/${name}`, isPaused ? 'resync paused' : 'resync resumed')
  }

  return draft.decision({ name })
}

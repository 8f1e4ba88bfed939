/**
 * Copies from replica to replica take turns, so that hosts have enough left for their users. Hosts
 * report what they copy and begin by themselves; the queue says who goes on, and the others are
 * told to wait by way of their volume's record (`resyncWaitingNodes`).
 *
 * Of two copies goes first, in this order: what an operator has put first, what has fewer whole
 * replicas, what is going on already, what is done sooner.
 */
import { isDiskful, type Replica, type Resync, sameData, type Volume } from '@keelson/shared/model'
import { createDraft, createSelection, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { findVolume, stillDeleting } from '../common/lookup.ts'
import { refuse } from '../common/refuse.ts'
import { replicationSettings } from '../replication/settings.ts'
import { copiesOf } from './stable.ts'
import { putVolume, touchHosts, withStatus } from './volume.ts'

/** A copy in the queue; how fast it goes is for others to know. */
export interface QueuedCopy extends Omit<Resync, 'expectedAt' | 'rateBytes'> {
  /** Whether it may go on, whatever its host does at the moment. */
  readonly hasTurn: boolean
  /** When the host said how much remains. */
  readonly reportedAt: number
}

interface Copy extends Omit<QueuedCopy, 'hasTurn' | 'state' | 'volume'> {
  readonly volume: Volume
  readonly isRunning: boolean
  readonly isWaiting: boolean
  readonly wholeReplicas: number
}

/** Volumes changed by one command; each writes itself and the documents of up to seven hosts. */
const VOLUMES_PER_COMMAND = 12

/** What is being copied or waits for that, in the order in which it goes. */
export function resyncQueue(state: StateView): readonly QueuedCopy[] {
  const { resyncPaused, resyncsPerNode } = replicationSettings(state)
  const busy = new Map<string, number>()
  const copies = behind(state.volumes).flatMap((volume) => copiesInto(state, volume))
  return copies.sort(compare).map((copy) => {
    const { isRunning, isWaiting, volume, wholeReplicas: _, ...told } = copy
    const ends = [copy.fromNode, copy.toNode]
    const isPaused = resyncPaused || volume.status.resyncPaused === true
    const hasTurn = !isPaused && ends.every((node) => (busy.get(node) ?? 0) < resyncsPerNode)
    if (hasTurn) for (const node of ends) busy.set(node, (busy.get(node) ?? 0) + 1)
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

/** What hosts say they copy into their replicas; an offline one cannot be told to wait. */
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
  const wholeReplicas = copiesOf(volume).filter(({ phase }) => phase === 'Ready').length
  return copies.map((copy) => ({ ...copy, wholeReplicas }))
}

/** The host that gives its data; of several the one that does at the moment. */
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

/** Volumes whose record does not say what the queue does, with the hosts that are to wait. */
export function staleTurns(state: StateView): ReadonlyMap<string, readonly string[]> {
  const waiting = new Map<string, string[]>()
  for (const { hasTurn, toNode, volume } of resyncQueue(state)) {
    const nodes = waiting.get(volume) ?? []
    waiting.set(volume, hasTurn ? nodes : [...nodes, toNode].sort())
  }
  for (const { meta } of withWaiting(state.volumes))
    waiting.set(meta.name, waiting.get(meta.name) ?? [])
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
  for (const [name, nodes] of [...staleTurns(state)].slice(0, VOLUMES_PER_COMMAND)) {
    const volume = state.volumes.get(name)!
    const { replicas, resyncWaitingNodes = [] } = volume.status
    const waiting = nodes.length > 0 ? nodes : undefined
    putVolume(draft, withStatus(volume, { resyncWaitingNodes: waiting }))
    for (const { node } of replicas)
      if (nodes.includes(node) !== resyncWaitingNodes.includes(node)) draft.touchNode(node)
  }
  return draft.decision({ name: '' })
}

/** Holds the copies of a volume, lets them go on, or changes their place in the queue. */
export function decideUpdateResync(
  state: StateView,
  { paused, priority, stamp, volume: name }: CommandOf<'UpdateResync'>,
): Decision {
  const volume = findVolume(state, name)
  if (volume.meta.deletionRequestedAt !== undefined) stillDeleting('volume', name)
  if (!volume.status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined))
    refuse(volume, 'is not replicated, so it has no resync')
  const draft = createDraft(state, stamp)
  const { resyncPaused = false, resyncPriority = 0 } = volume.status
  const isPaused = paused ?? resyncPaused
  const place = priority ?? resyncPriority
  if (isPaused === resyncPaused && place === resyncPriority) return draft.decision({ name })
  const wishes = { resyncPaused: isPaused || undefined, resyncPriority: place || undefined }
  putVolume(draft, withStatus(volume, wishes))
  if (isPaused !== resyncPaused) {
    touchHosts(draft, volume)
    const reason = isPaused ? 'ResyncPaused' : 'ResyncResumed'
    draft.event('Normal', reason, `volume/${name}`, isPaused ? 'resync paused' : 'resync resumed')
  }
  return draft.decision({ name })
}

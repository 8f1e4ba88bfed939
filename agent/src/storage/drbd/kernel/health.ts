/**
 * Detects stuck DRBD states, which differ from slow ones by how long they last. Pure: the caller
 * passes the history from one check to the next.
 */
import {
  canClearOutOfSyncBlocks,
  findAwaitedPeer,
  findIdleSyncSource,
  hasLeftoverMarks,
  isOutOfSyncWithoutResync,
} from './agreement.ts'
import type { KernelPeer, KernelResource } from './state.ts'

/** How to recover: reconnect to the peer, or take the resource down and bring it up again. */
export type Remedy = 'reconnect' | 'restart'

/** A state that should be transient, but has lasted too long. */
export interface HealthProblem {
  readonly resource: string
  /** A description to append to the resource's name. */
  readonly text: string
  /** Absent if only other nodes or an administrator can fix the problem. */
  readonly remedy?: Remedy
  /** DRBD node ID of the connection's peer. */
  readonly nodeId?: number
}

/** When each symptom was first seen, in epoch milliseconds, by resource, text and progress. */
export type HealthHistory = ReadonlyMap<string, number>

/** A state that becomes a problem if it persists. */
interface Symptom extends HealthProblem {
  /** How long the state may last before it counts as stuck. */
  readonly graceMs: number
  /** A counter whose change shows progress, and restarts the wait. */
  readonly progress?: number
}

const MINUTE_MS = 60_000
/** Longer than a peer takes to notice the loss of the same primary. */
const AWAITED_PEER_MS = 5_000
const BEFORE_RESYNC = /^(WFBitMap[ST]|WFSyncUUID|StartingSync[ST])$/
const TRANSIENT_CONNECTION_STATES: ReadonlySet<string> = new Set([
  'BrokenPipe',
  'Disconnecting',
  'NetworkFailure',
  'ProtocolError',
  'TearDown',
  'Timeout',
  'Unconnected',
])

/**
 * Returns the problems of a node's resources: the symptoms that have outlasted their grace period.
 * `history` records when each symptom was first seen; pass it to the next call.
 */
export function findHealthProblems(
  resources: readonly KernelResource[],
  previousHistory: HealthHistory,
  now: number,
): { readonly problems: readonly HealthProblem[]; readonly history: HealthHistory } {
  const isAnyResyncRunning = resources.some(({ peers }) => peers.some(isResyncing))
  const history = new Map<string, number>()
  const problems: HealthProblem[] = []
  for (const resource of resources) {
    for (const symptom of findSymptoms(resource, isAnyResyncRunning)) {
      const { graceMs, progress = '', ...problem } = symptom
      // The progress counter is part of the key, so any progress restarts the grace period.
      const key = `${resource.name} ${problem.text} ${progress}`
      const since = previousHistory.get(key) ?? now
      history.set(key, since)
      if (now - since >= graceMs) problems.push(problem)
    }
  }

  return { problems, history }
}

/** The states of a resource and its connections that count as stuck if they outlast `graceMs`. */
function findSymptoms(resource: KernelResource, isAnyResyncRunning: boolean): Symptom[] {
  const { name, role, suspended, forcesIoFailures, peers } = resource
  const symptoms = peers.map((peer) => findPeerSymptom(resource, peer, isAnyResyncRunning))
  // A `user` suspension is deliberate, as for a snapshot.
  const reasons = suspended.filter((reason) => reason !== 'user')
  if (reasons.length > 0) {
    const text = `has suspended I/O (${reasons.join(', ')})`
    symptoms.push({ resource: name, text, graceMs: MINUTE_MS })
  }

  // A forced demotion fails the I/O of the process that had the device open. If the errors persist,
  // they would also hit the next user of the device.
  if (forcesIoFailures && role === 'Secondary') {
    symptoms.push({
      resource: name,
      text: 'still returns I/O errors after a forced demotion',
      remedy: 'restart',
      graceMs: MINUTE_MS / 2,
    })
  }

  if (mayRejectItsPeers(resource)) {
    symptoms.push({
      resource: name,
      text: 'is diskless, and cannot reach its replicas or has refused their data',
      remedy: 'restart',
      graceMs: MINUTE_MS,
    })
  }

  return symptoms.filter((symptom) => symptom !== undefined)
}

/**
 * Whether a diskless secondary may be holding on to a data generation that was given up, as in a
 * forced attach. Until it restarts, DRBD then refuses the surviving replicas, or rates a connected
 * one as merely Consistent. A refusal looks like a partition, in which a restart does no harm.
 */
function mayRejectItsPeers({ device, peers, role }: KernelResource): boolean {
  if (!device?.isClient || role !== 'Secondary' || peers.length === 0) return false

  // A primary or an accepted replica may owe its quorum to this node, and would not regain it.
  const connectedPeers = peers.filter(({ connection }) => connection === 'Connected')
  return connectedPeers.every(
    (peer) => peer.role === 'Secondary' && (peer.isClient || peer.disk === 'Consistent'),
  )
}

/**
 * Returns the first sign that the DRBD connection to a peer may be stuck, or undefined. The result
 * has these fields:
 *
 * - `text`: the description, such as "has a stalled resync with n2".
 * - `graceMs`: how long the state may last before it counts as a problem.
 * - `progress`: an optional counter. Any change in it restarts the grace period.
 * - `remedy`: what the agent can safely try; otherwise absent.
 */
function findPeerSymptom(
  kernel: KernelResource,
  peer: KernelPeer,
  isAnyResyncRunning: boolean,
): Symptom | undefined {
  const { name: resource, device } = kernel
  const { name: peerName, nodeId, connection, outOfSyncBytes, replication, syncSuspended } = peer

  // Disconnecting two primaries would cause a split brain.
  const isDualPrimary = kernel.role === 'Primary' && peer.role === 'Primary'
  const reconnectIfSafe = isDualPrimary ? {} : ({ remedy: 'reconnect', nodeId } as const)

  // If only the peer could commit the handshake, DRBD keeps the sockets and never tries again.
  const isHalfConnected = connection === 'Connecting' && peer.hasSockets

  if (isHalfConnected || TRANSIENT_CONNECTION_STATES.has(connection)) {
    const text = `has a stalled connection to ${peerName}: ${connection}`
    return { resource, text, ...reconnectIfSafe, graceMs: MINUTE_MS }
  }

  const hasMarks = isOutOfSyncWithoutResync(peer) && !hasLeftoverMarks(kernel, peer)
  if (device?.disk === 'UpToDate' && hasMarks) {
    const text = `has blocks marked out of sync with ${peerName}, but no resync is running`

    // The marks may be for frozen writes of an absent primary, which it may yet complete.
    if (kernel.role === 'Secondary' && device.quorum === false) return undefined

    if (canClearOutOfSyncBlocks(kernel, peer)) {
      return { resource, text, ...reconnectIfSafe, graceMs: MINUTE_MS, progress: outOfSyncBytes }
    }

    const advice = 'it needs a manual repair, because a resync could overwrite the only good copy'
    return { resource, text: `${text}: ${advice}`, graceMs: MINUTE_MS }
  }

  if (syncSuspended.includes('dependency') && !isAnyResyncRunning) {
    const text = `has a resync with ${peerName} queued, but no other resync is running`
    return { resource, text, ...reconnectIfSafe, graceMs: 2 * MINUTE_MS }
  }

  if (peer === findAwaitedPeer(kernel)) {
    const text = `has lost its primary, and stays Consistent beside ${peerName}`
    return { resource, text, ...reconnectIfSafe, graceMs: AWAITED_PEER_MS }
  }

  if (peer === findIdleSyncSource(kernel)) {
    const text = `is ${device?.disk}, but no resync from ${peerName} is running`
    // An Inconsistent primary reads its data through this connection, so it must not reconnect.
    return {
      resource,
      text,
      ...(kernel.role === 'Primary' ? {} : reconnectIfSafe),
      graceMs: MINUTE_MS,
    }
  }

  if (BEFORE_RESYNC.test(replication)) {
    const text = `is stuck in ${replication} with ${peerName}`
    // The bitmap that is exchanged grows with the volume.
    const tebibytes = Math.floor((device?.sizeBytes ?? 0) / 2 ** 40)
    const graceMs = (1 + tebibytes) * MINUTE_MS

    // A frozen write blocks the exchange until quorum is turned off. A reconnect would then drop
    // the bitmap, and leave the replicas different. Only the primary knows whether it is frozen.
    const mayHoldWrite =
      kernel.role === 'Primary' ? kernel.suspended.length > 0 : peer.role === 'Primary'

    return { resource, text, ...(mayHoldWrite ? {} : reconnectIfSafe), graceMs }
  }

  // DRBD can fail to switch to another source, and then shows a pause without a reason.
  const isPausedByNothing = replication === 'PausedSyncT' && syncSuspended.length === 0
  if (!isResyncing(peer) && !isPausedByNothing) return undefined

  const text = `has a stalled resync with ${peerName}`
  return { resource, text, ...reconnectIfSafe, graceMs: MINUTE_MS, progress: outOfSyncBytes }
}

function isResyncing({ replication }: KernelPeer): boolean {
  return replication === 'SyncSource' || replication === 'SyncTarget'
}

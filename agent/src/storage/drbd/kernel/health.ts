/**
 * Detects stuck DRBD states, which differ from slow ones by how long they last. Pure: the caller
 * passes the history from one check to the next.
 */
import {
  canClearOutOfSyncBlocks,
  findIdleSyncSource,
  isOutOfSyncWithoutResync,
} from './agreement.ts'
import type { KernelPeer, KernelResource } from './state.ts'

/** What helps: a new connection, or a resource that is taken down and brought up. */
export type Remedy = 'reconnect' | 'restart'

/** Something that should not last. */
export interface HealthProblem {
  readonly resource: string
  /** In words that follow the resource's name. */
  readonly text: string
  /** Absent if only other nodes or an administrator can fix the problem. */
  readonly remedy?: Remedy
  /** DRBD node ID of the connection's peer. */
  readonly nodeId?: number
}

/** Since when each suspicion has been true without a change, by its text; epoch milliseconds. */
export type HealthHistory = ReadonlyMap<string, number>

interface Suspicion extends HealthProblem {
  /** How long it is normal. */
  readonly patienceMs: number
  /** While this number changes there is progress. */
  readonly progress?: number
}

const MINUTE_MS = 60_000
const BEFORE_RESYNC = /^(WFBitMap[ST]|WFSyncUUID|StartingSync[ST])$/
const PASSING: ReadonlySet<string> = new Set([
  'BrokenPipe',
  'Disconnecting',
  'NetworkFailure',
  'ProtocolError',
  'TearDown',
  'Timeout',
  'Unconnected',
])

/** Checks all resources on a node; pass the returned history to the next call. */
export function findHealthProblems(
  resources: readonly KernelResource[],
  before: HealthHistory,
  now: number,
): { readonly problems: readonly HealthProblem[]; readonly history: HealthHistory } {
  const isSomethingCopied = resources.some(({ peers }) => peers.some(isCopying))
  const history = new Map<string, number>()
  const problems: HealthProblem[] = []
  for (const resource of resources) {
    for (const suspicion of suspicionsOf(resource, isSomethingCopied)) {
      const { patienceMs, progress = '', ...problem } = suspicion
      const key = `${resource.name} ${problem.text} ${progress}`
      const since = before.get(key) ?? now
      history.set(key, since)
      if (now - since >= patienceMs) problems.push(problem)
    }
  }

  return { problems, history }
}

function suspicionsOf(resource: KernelResource, isSomethingCopied: boolean): Suspicion[] {
  const { name, role, suspended, forcesIoFailures, peers } = resource
  const found = peers.map((peer) => suspicionOf(resource, peer, isSomethingCopied))
  const reasons = suspended.filter((reason) => reason !== 'user')
  if (reasons.length > 0) {
    const text = `has suspended I/O (${reasons.join(', ')})`
    found.push({ resource: name, text, patienceMs: MINUTE_MS })
  }

  // The I/O errors were meant for the process that had the device open when it was demoted.
  if (forcesIoFailures && role === 'Secondary') {
    found.push({
      resource: name,
      text: 'still returns I/O errors after a forced demotion',
      remedy: 'restart',
      patienceMs: MINUTE_MS / 2,
    })
  }

  return found.filter((suspicion) => suspicion !== undefined)
}

function suspicionOf(
  kernel: KernelResource,
  peer: KernelPeer,
  isSomethingCopied: boolean,
): Suspicion | undefined {
  const { name: resource, device } = kernel
  const { name, nodeId, connection, outOfSyncBytes, replication, syncSuspended } = peer

  // Disconnecting two primaries would cause a split brain.
  const isDualPrimary = kernel.role === 'Primary' && peer.role === 'Primary'
  const toHelp = isDualPrimary ? {} : ({ remedy: 'reconnect', nodeId } as const)
  if (PASSING.has(connection)) {
    const text = `has a stalled connection to ${name}: ${connection}`
    return { resource, text, ...toHelp, patienceMs: MINUTE_MS }
  }

  if (device?.disk === 'UpToDate' && isOutOfSyncWithoutResync(peer)) {
    const text = `has blocks marked out of sync with ${name}, but no resync is running`
    if (canClearOutOfSyncBlocks(kernel, peer)) {
      return { resource, text, ...toHelp, patienceMs: MINUTE_MS, progress: outOfSyncBytes }
    }

    const advice = 'it needs a manual repair, because a resync could overwrite the only good copy'
    return { resource, text: `${text}: ${advice}`, patienceMs: MINUTE_MS }
  }

  if (syncSuspended.includes('dependency') && !isSomethingCopied) {
    const text = `has a resync with ${name} queued, but no other resync is running`
    return { resource, text, ...toHelp, patienceMs: 2 * MINUTE_MS }
  }

  if (peer === findIdleSyncSource(kernel)) {
    const text = `is Inconsistent, but no resync from ${name} is running`
    // An Inconsistent primary reads its data through this connection.
    return { resource, text, ...(kernel.role === 'Primary' ? {} : toHelp), patienceMs: MINUTE_MS }
  }

  if (BEFORE_RESYNC.test(replication)) {
    const text = `is stuck in ${replication} with ${name}`
    // The bitmap that is exchanged grows with the volume.
    const tebibytes = Math.floor((device?.sizeBytes ?? 0) / 2 ** 40)
    return { resource, text, ...toHelp, patienceMs: (1 + tebibytes) * MINUTE_MS }
  }

  if (!isCopying(peer)) return undefined

  const text = `has a stalled resync with ${name}`
  return { resource, text, ...toHelp, patienceMs: 5 * MINUTE_MS, progress: outOfSyncBytes }
}

function isCopying({ replication }: KernelPeer): boolean {
  return replication === 'SyncSource' || replication === 'SyncTarget'
}

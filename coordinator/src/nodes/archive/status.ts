/** Says whether the cluster state could be recovered from the nodes. */
import type { ArchiveKeeper, ArchiveStatus } from '@keelson/shared/model'
import type { KeeperStream } from './keeper-stream.ts'

/** The status, with what findings need besides. */
export interface ArchiveHealth extends ArchiveStatus {
  /** Since when keepers could have had every change, and none has. */
  readonly lapsedSince?: number | undefined
}

/** What the status is derived from. */
export interface ArchiveFacts {
  readonly hasPositions: boolean
  /** Whether the coordinator withholds its orders, because a node is or may be ahead of it. */
  readonly isHeld: boolean
  readonly keepers: readonly string[]
  streamOf(node: string): KeeperStream | undefined
}

const CURRENT_MS = 2_000

/** The status for `cluster status`. */
export function archiveStatus(facts: ArchiveFacts): ArchiveStatus {
  const keepers = facts.keepers.map((node) => describeKeeper(node, facts.streamOf(node)))
  const recoverable = keepers.some(({ phase }) => phase === 'Current')
  return { recoverable, problem: recoverable ? '' : whyNotRecoverable(facts), keepers }
}

/** Whether a keeper lacks no more than the changes of the last moment. */
export function isCurrent(stream: KeeperStream): boolean {
  return stream.syncedRevision > 0 && stream.lagMs() < CURRENT_MS
}

function describeKeeper(node: string, stream: KeeperStream | undefined): ArchiveKeeper {
  if (!stream) return { node, phase: 'Offline', sizeBytes: 0, message: '' }

  // A keeper that has no room for a new log goes on with the old one for a while.
  const { problem: message, sizeBytes } = stream
  const hasStopped = message !== '' && sizeBytes === 0
  const phase = hasStopped ? 'Failed' : isCurrent(stream) ? 'Current' : 'Behind'
  return { node, phase, sizeBytes, message }
}

function whyNotRecoverable({ hasPositions, isHeld, keepers }: ArchiveFacts): string {
  if (!hasPositions) return 'archiving begins a minute after the last coordinator is upgraded'

  if (isHeld) {
    return 'the nodes keep their archives as they are while the coordinator gives no orders'
  }

  if (keepers.length === 0) return 'no node runs an agent that can keep the archive'
  return 'no connected node has the latest changes'
}

/** Records what an operation is waiting for, since when, and whether it has stalled. */
import { type Operation, type OperationWait, sameData } from '@keelson/shared/model'
import type { Draft, StateView } from '../state/index.ts'
import type { Wait } from './type.ts'

/** Most operations end sooner, and are spared the extra write. */
const RECORD_AFTER_MS = 5_000
const STALLED_AFTER_MS = 15 * 60_000
const STALLED_AFTER_OFFLINE_MS = 60_000
const SLOW_COPY_BYTES_PER_MS = 10_000

/** A generous time for copying or reading this much data, for `Wait.expectedMs`. */
export function copyTimeMs(sizeBytes: number): number {
  return sizeBytes / SLOW_COPY_BYTES_PER_MS
}

/** The wait for an offline node that nothing can replace. `why` is such as "has newer data". */
export function offlineWait(node: string, why?: string): Wait {
  return {
    reason: `node ${node}, which is offline${why ? ` and ${why}` : ''}`,
    node,
    remedy: `bring ${node} back, or if it is gone for good: keelson node delete ${node} --lost`,
  }
}

/** The wait for an offline node that will count as lost after `timeoutMs`. */
export function boundedOfflineWait(node: string, timeoutMs: number, endsWhenOff: boolean): Wait {
  const shortcut = endsWhenOff ? `; if it is powered off: keelson node confirm-off ${node}` : ''
  const wait = offlineWait(node)
  if (!Number.isFinite(timeoutMs)) return { ...wait, remedy: wait.remedy + shortcut }

  const period =
    timeoutMs < 120_000 ? `${timeoutMs / 1_000} s` : `${Math.round(timeoutMs / 60_000)} min`

  const remedy = `bring ${node} back, or wait: it counts as lost after ${period} offline`
  return { ...wait, remedy: remedy + shortcut }
}

/** Whether the wait is for a node that is offline or deleted. */
export function isForOfflineNode(state: StateView, { node }: Wait): boolean {
  return !!node && state.nodes.get(node)?.status.phase !== 'Online'
}

/** Stores the wait if it has changed. `canCancel` is asked only if a remedy is needed. */
export function recordWait(
  draft: Draft,
  operation: Operation,
  wait: Wait | undefined,
  canCancel: () => boolean,
): void {
  const { waiting: before, ...rest } = operation
  const { createdAt, name } = operation.meta
  const { now } = draft.stamp
  if (!wait) return before && draft.put('operation', name, rest)

  const { expectedMs = 0, node = '', reason } = wait
  const isOffline = isForOfflineNode(draft.state, wait)
  if (!before && !isOffline && now - createdAt < RECORD_AFTER_MS) return

  const offlineSince = draft.state.nodes.get(node)?.status.offlineSince ?? createdAt
  const unchangedSince = before?.reason === reason ? before.since : now
  const since = isOffline ? Math.max(offlineSince, createdAt) : unchangedSince
  const stalled =
    now - since >= (isOffline ? STALLED_AFTER_OFFLINE_MS : STALLED_AFTER_MS + expectedMs)

  const remedies = wait.remedy ? [wait.remedy] : []
  if (stalled && !wait.remedy && node) remedies.push(`check the node: keelson node show ${node}`)
  if (stalled && canCancel()) remedies.push(`to give up: keelson operation cancel ${name}`)

  const waiting: OperationWait = { reason, node, since, remedy: remedies.join('; '), stalled }
  if (!sameData(waiting, before)) draft.put('operation', name, { ...rest, waiting })
}

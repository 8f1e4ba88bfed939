/**
 * Limits the bandwidth of a rebalance or drain. Under a limit, one move copies volumes at a time,
 * and its target node throttles that copy.
 */
import type { Move, RebalanceLimits } from '@keelson/shared/model'
import {
  type Draft,
  dataReplicas,
  type RebalanceRecord,
  type StateView,
} from '../../../state/index.ts'
import { runningMoves } from '../../storage/replica/copy-limit.ts'

const MINUTE_MS = 60_000
const MINUTES_OF_DAY = 24 * 60

/**
 * The bandwidth limit at a given time, in bytes per second: 0 allows no copying, and Infinity is
 * unlimited. The first matching time window applies.
 */
export function bandwidthAt(
  { bandwidthBytesPerSecond, windows }: RebalanceLimits,
  time: number,
): number {
  const minute = Math.floor(time / MINUTE_MS) % MINUTES_OF_DAY

  // A window that does not end after its start wraps around midnight.
  const window = windows.find(({ endMinute, startMinute }) =>
    startMinute < endMinute
      ? startMinute <= minute && minute < endMinute
      : startMinute <= minute || minute < endMinute,
  )
  if (window) return window.bandwidthBytesPerSecond

  // In a window, 0 forbids copying. As the general limit, 0 means that no limit is set.
  return bandwidthBytesPerSecond === 0 ? Number.POSITIVE_INFINITY : bandwidthBytesPerSecond
}

/** Records the limit that applies now, and tells the nodes whose copies it changes. */
export function withCurrentBandwidth(draft: Draft, record: RebalanceRecord): RebalanceRecord {
  const { copyBytesPerSecond: before, ...rest } = record
  const rate = bandwidthAt(record.limits, draft.stamp.now)
  const after = rate === Number.POSITIVE_INFINITY ? undefined : rate

  // A window without bandwidth starts no copy, and lets a running one finish.
  if (after === before || after === 0) return record

  for (const { toNode } of runningMoves(record)) if (toNode !== '') draft.touchNode(toNode)
  return { ...rest, ...(after && { copyBytesPerSecond: after }) }
}

/** Whether a move copies volumes. A VM takes along those that have no replica on its target. */
export function copiesVolumes(state: StateView, { kind, subject, toNode }: Move): boolean {
  if (kind === 'Replica') return true

  const vm = state.virtualMachines.get(subject.slice('vm/'.length))
  const volumes = vm?.status.disks.flatMap(({ volume }) => state.volumes.get(volume) ?? []) ?? []
  return volumes.some(
    (volume) =>
      volume.status.move !== undefined || dataReplicas(volume).every(({ node }) => node !== toNode),
  )
}

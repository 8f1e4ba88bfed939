/**
 * Limits the bandwidth of a rebalance or drain. Under a limit, one move copies volumes at a time,
 * and its target node throttles that copy.
 */
import type { DesiredTransfer, Move, RebalanceLimits, Volume } from '@keelson/shared/model'
import {
  createSelection,
  type Draft,
  dataReplicas,
  type RebalanceRecord,
  type StateView,
} from '../../../state/index.ts'

/** DRBD's lowest resync rate. */
const SLOWEST_BYTES_PER_SECOND = 250 * 1024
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

/** The moves that have started and not ended. */
export function runningMoves({ moves, plan }: RebalanceRecord): readonly Move[] {
  return plan.moves.filter((_, index) => moves[index]?.phase === 'Running')
}

/** The rate at which a node may resync its replica; undefined for no limit. */
export function resyncLimitOf(state: StateView, volume: Volume, node: string): number | undefined {
  return volume.status.move?.toNode === node ? copyLimitOf(state, volume) : undefined
}

/** The transfer of a volume's move, with the limit of the plan that the move belongs to. */
export function limitedTransfer(state: StateView, volume: Volume): DesiredTransfer {
  const bytesPerSecond = copyLimitOf(state, volume)
  return { ...volume.status.move!.transfer!, ...(bytesPerSecond && { bytesPerSecond }) }
}

const limited = createSelection(
  (record: RebalanceRecord) =>
    record.copyBytesPerSecond !== undefined && runningMoves(record).length > 0,
)

function copyLimitOf(state: StateView, { meta, status }: Volume): number | undefined {
  const { followsVm, offline, toNode, transfer } = status.move!
  const subjects = [`volume/${meta.name}`, `vm/${followsVm}`]
  const rate = limited(state.rebalances).find((record) =>
    runningMoves(record).some(({ subject }) => subjects.includes(subject)),
  )?.copyBytesPerSecond
  if (rate === undefined) return undefined

  // Snapshots are transferred while DRBD syncs the replica.
  const streams = transfer && !offline && toNode !== '' ? 2 : 1
  return Math.max(SLOWEST_BYTES_PER_SECOND, Math.floor(rate / streams))
}

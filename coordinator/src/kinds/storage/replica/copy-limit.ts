/** The bandwidth limit of a volume's move, from the rebalance or drain that has started it. */
import type { DesiredTransfer, Move, Volume } from '@keelson/shared/model'
import { createSelection, type RebalanceRecord, type StateView } from '../../../state/index.ts'

/** DRBD requests at least 64 KiB ten times a second, whatever its limit. */
const SLOWEST_BYTES_PER_SECOND = 640 * 1024

/** The moves that have started and not ended. */
export function runningMoves({ moves, plan }: RebalanceRecord): readonly Move[] {
  return plan.moves.filter((_, index) => moves[index]?.phase === 'Running')
}

/** The rate at which a node may resync its replica; undefined for no limit. */
export function resyncLimitOf(state: StateView, volume: Volume, node: string): number | undefined {
  return volume.status.move?.toNode === node ? copyLimitsOf(state, volume)?.resync : undefined
}

/** The transfer of a volume's move, with the limit of the plan that the move belongs to. */
export function limitedTransfer(state: StateView, volume: Volume): DesiredTransfer {
  const bytesPerSecond = copyLimitsOf(state, volume)?.transfer
  return { ...volume.status.move!.transfer!, ...(bytesPerSecond && { bytesPerSecond }) }
}

/** In bytes per second. */
interface CopyLimits {
  readonly resync: number
  readonly transfer: number
}

const limited = createSelection(
  (record: RebalanceRecord) =>
    record.copyBytesPerSecond !== undefined && runningMoves(record).length > 0,
)

function copyLimitsOf(state: StateView, { meta, status }: Volume): CopyLimits | undefined {
  const { followsVm, offline, toNode, transfer } = status.move!
  const subjects = [`volume/${meta.name}`, `vm/${followsVm}`]
  const rate = limited(state.rebalances).find((record) =>
    runningMoves(record).some(({ subject }) => subjects.includes(subject)),
  )?.copyBytesPerSecond
  if (rate === undefined) return undefined

  // Snapshots are transferred while DRBD syncs the replica.
  const isShared = transfer && !offline && toNode !== ''
  const resync = Math.max(SLOWEST_BYTES_PER_SECOND, isShared ? Math.floor(rate / 2) : rate)
  return { resync, transfer: isShared && rate > resync ? rate - resync : rate }
}

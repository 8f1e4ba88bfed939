/** The bandwidth limit of a volume's move, from the rebalance or drain that has started it. */
import type { DesiredTransfer, Move, Volume } from '@keelson/shared/model'
import { createSelection, type RebalanceRecord, type StateView } from '../../../state/index.ts'

/** The lowest rate that DRBD accepts. */
const SLOWEST_BYTES_PER_SECOND = 250 * 1024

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

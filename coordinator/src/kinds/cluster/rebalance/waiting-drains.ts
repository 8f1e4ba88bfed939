/** Finds the drains that take priority over a schedule's work. */
import { createSelection, type RebalanceRecord, type StateView } from '../../../state/index.ts'
import { drainTargetName, drainTargetOf } from './drain-target.ts'

/** How long a scheduled snapshot may delay a drain. A copy-on-write snapshot needs less. */
export const DRAIN_GRACE_MS = 30_000

const runningDrains = createSelection(
  (record: RebalanceRecord) => record.phase === 'Running' && drainTargetOf(record) !== undefined,
)

/** The node or pool whose drain has yet to move one of these volumes, or a VM or pod using it. */
export function drainAwaiting(state: StateView, volumes: readonly string[]): string | undefined {
  const drain = runningDrains(state.rebalances).find((record) =>
    volumes.some((volume) => awaitsVolume(state, record, volume)),
  )

  return drain && drainTargetName(drainTargetOf(drain)!)
}

/**
 * Whether the drain still has to move the volume or a VM that uses it. While the drain is evicting
 * pods, this is true for every volume that is attached on the drained node.
 */
function awaitsVolume(state: StateView, drain: RebalanceRecord, volume: string): boolean {
  const attachments = state.volumes.get(volume)?.status.attachments ?? []
  if (drain.eviction) return attachments.some(({ node }) => node === drainTargetOf(drain)!.node)

  const vms = [...state.nodeIndex.vmsOf(volume)].map((name) => `vm/${name}`)
  const subjects = new Set([`volume/${volume}`, ...vms])

  // `drain.moves` holds the status of each planned move, at the same index.
  return drain.moves.some(({ phase }, index) => {
    const isUnfinished = phase === 'Waiting' || phase === 'Running'
    return isUnfinished && subjects.has(drain.plan.moves[index]!.subject)
  })
}

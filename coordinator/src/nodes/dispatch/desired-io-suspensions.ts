/** Derives the I/O suspensions that a node must apply while a consistent snapshot is taken. */
import { contentUidOf, type DesiredHold, type Snapshot } from '@keelson/shared/model'
import { IO_SUSPEND_LEASE_MS, suspendingNodes } from '../../kinds/index.ts'
import { createSelection, type StateView } from '../../state/index.ts'

const underWay = createSelection(
  ({ status: { moment } }: Snapshot) => moment !== undefined && moment.stage !== 'Taken',
)

/**
 * Includes those to release. Each is repeated in every desired state until the snapshots are
 * confirmed consistent or deleted.
 */
export function desiredIoSuspensions(state: StateView, node: string): DesiredHold[] {
  const holds = new Map<string, DesiredHold>()
  const names = new Set(underWay(state.snapshots).map(({ spec }) => spec.volume))
  for (const name of [...names].filter((one) => state.nodeIndex.volumesOn(node).has(one)).sort()) {
    const volume = state.volumes.get(name)!
    for (const id of [...state.nodeIndex.snapshotsOf(name)].sort()) {
      const moment = state.snapshots.get(id)?.status.moment
      if (!moment || moment.stage === 'Taken' || !suspendingNodes(volume, moment).includes(node)) {
        continue
      }

      const { uid } = moment
      const volumeUids = [...(holds.get(uid)?.volumeUids ?? []), contentUidOf(volume)]
      const intent = moment.stage === 'Releasing' ? 'Absent' : 'Present'
      holds.set(uid, { uid, volumeUids, leaseMs: IO_SUSPEND_LEASE_MS, intent })
    }
  }

  return [...holds.values()]
}

/** Writes that a host has to hold back while snapshots of one moment are taken. */
import { contentUidOf, type DesiredHold, type Snapshot } from '@keelson/shared/model'
import { HOLD_LEASE_MS, holdersOf } from '../kinds/index.ts'
import { createSelection, type StateView } from '../state/index.ts'

const underWay = createSelection(
  ({ status: { moment } }: Snapshot) => moment !== undefined && moment.stage !== 'Taken',
)

/**
 * Holds of the host, also those it is to let go of: until the moment is known to be one, or what
 * was taken is gone, the host is told so again with every document.
 */
export function desiredHolds(state: StateView, node: string): DesiredHold[] {
  const holds = new Map<string, DesiredHold>()
  const names = new Set(underWay(state.snapshots).map(({ spec }) => spec.volume))
  for (const name of [...names].filter((one) => state.hosts.volumesOn(node).has(one)).sort()) {
    const volume = state.volumes.get(name)!
    for (const id of [...state.hosts.snapshotsOf(name)].sort()) {
      const moment = state.snapshots.get(id)?.status.moment
      if (!moment || moment.stage === 'Taken' || !holdersOf(volume, moment).includes(node)) continue
      const { uid } = moment
      const volumeUids = [...(holds.get(uid)?.volumeUids ?? []), contentUidOf(volume)]
      const intent = moment.stage === 'Releasing' ? 'Absent' : 'Present'
      holds.set(uid, { uid, volumeUids, leaseMs: HOLD_LEASE_MS, intent })
    }
  }
  return [...holds.values()]
}

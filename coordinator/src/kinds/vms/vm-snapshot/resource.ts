/** Defines the API resource for VM snapshots. */
import { vmSnapshotCodec } from '@keelson/shared/codec'
import { findVm } from '../../common/lookup.ts'
import { defineResource } from '../../kind.ts'
import { vmSnapshotCheck } from './convergence.ts'
import { withCurrentPhase } from './status.ts'

/** VM snapshots in the API. */
export const vmSnapshots = defineResource({
  message: 'VmSnapshot',
  kind: 'vmSnapshot',
  codec: vmSnapshotCodec,
  convergence: vmSnapshotCheck,
  selects({ virtualMachine = '' }, state) {
    if (virtualMachine === '') return undefined

    const { uid } = findVm(state, virtualMachine).meta
    return ({ status }) => status.vmUid === uid
  },
  // The stored phase follows shortly after the snapshot's operation has ended.
  present: (snapshot, { state }) =>
    state.table('vmSnapshot').has(snapshot.meta.name)
      ? withCurrentPhase(state, snapshot)
      : snapshot,
})

/** Tells a node which volumes it may write imported data to, and records when it has stopped. */
import type { DirectOnNodes } from '../../common/on-nodes.ts'
import { importingVms, isImporting, withImport } from './lookup.ts'

/** An item is named after its volume. */
export const onNodes: DirectOnNodes<'volumeImport'> = {
  item: 'volumeImport',
  assignedTo: (state, node) =>
    importingVms(state).flatMap(({ diskImport: { disks, stage } }) => {
      if (stage === 'Preparing') return []

      const isLeaving = stage === 'Closing'
      return disks
        .filter((disk) => disk.node === node && !disk.isClosed)
        .map(({ uid, volume }) => ({ kind: 'volumeImport', name: volume, node, uid, isLeaving }))
    }),
  desired(state, name) {
    const volume = state.volumes.get(name)
    const vms = [...state.nodeIndex.vmsOf(name)].map((vm) => state.virtualMachines.get(vm))
    const session = vms.find(isImporting)?.diskImport.session
    return volume && { uid: volume.meta.uid, spec: { session } }
  },
  // Errors go to the client with the result of each chunk.
  observed: () => undefined,
  removed(draft, { name, uid }) {
    for (const owner of draft.state.nodeIndex.vmsOf(name)) {
      const vm = draft.get('virtualMachine', owner)
      if (!isImporting(vm)) continue

      const disks = vm.diskImport.disks.map((disk) =>
        disk.uid === uid ? { ...disk, isClosed: true } : disk,
      )

      draft.put('virtualMachine', owner, withImport(vm, { disks }))
    }
  },
  // The operation fails when it loses a writing node.
  forgetNode: () => undefined,
}

/** The VM generation ID, by which a guest detects that its disks were rolled back or copied. */
import type { Draft, StateView, VmRecord } from '../../state/index.ts'
import { derivedUid } from './compose.ts'

/** Each desired state of a node needs the IDs of all its VMs, and deriving one is slow. */
const derived = new WeakMap<VmRecord['meta'], { readonly key: string; readonly id: string }>()

/** Undefined for a VM of hardware version 1, which has no such device. */
export function vmGenerationId(state: StateView, vm: VmRecord): string | undefined {
  const { hardwareVersion, meta, rollbacks = 0, spec, status } = vm
  if (hardwareVersion === undefined) return undefined

  // A restored volume can replace the system disk of an existing VM.
  const system = spec.disks.find(({ bus, readOnly }) => !readOnly && bus !== 'Firmware')
  const volume = status.disks.find(({ name }) => name === system?.name)?.volume ?? ''
  const key = `${rollbacks}/${state.volumes.get(volume)?.meta.uid ?? ''}`
  if (derived.get(meta)?.key !== key) derived.set(meta, { key, id: derivedUid(meta.uid, key) })
  return derived.get(meta)!.id
}

/** Gives the VMs of a volume that is being rolled back a new ID. */
export function renewGenerationIds(draft: Draft, volume: string): void {
  for (const name of draft.state.nodeIndex.vmsOf(volume)) {
    const vm: VmRecord = draft.get('virtualMachine', name)!
    const next: VmRecord = { ...vm, rollbacks: (vm.rollbacks ?? 0) + 1 }
    draft.put('virtualMachine', name, next)
  }
}

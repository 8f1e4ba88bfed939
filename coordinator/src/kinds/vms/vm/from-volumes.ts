/** Creates a VM on volumes that were prepared for it, as a clone or a restore does. */
import type { VirtualMachineDisk, VirtualMachineSpec } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import type { DecisionOutcome, Labels } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { refuseConflictingSpec } from '../../common/lookup.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { admitVmSpec, MAX_NEW_VOLUMES } from './admit.ts'
import { decideCreateVirtualMachine } from './create.ts'

/** A VM whose volumes exist, in the state or in the draft. */
export interface VmFromVolumes {
  readonly name: string
  readonly labels: Labels
  /** Absent or empty for the administrator. */
  readonly tenant?: string | undefined
  readonly spec: VirtualMachineSpec
  /** Volumes that are deleted with the VM. Only the first MAX_NEW_VOLUMES count. */
  readonly ownedVolumes: readonly string[]
}

/**
 * Adds a VM to the draft whose volumes already exist, as for a clone or a restore. The VM gets the
 * UID of the draft's stamp. Raises the same errors as a normal create request.
 */
export function createVmFromVolumes(draft: Draft, request: VmFromVolumes): DecisionOutcome {
  const { labels, name, ownedVolumes, spec, tenant = '' } = request
  if (draft.get('virtualMachine', name)) refuseConflictingSpec('VM', name, ['it has other disks'])

  const outcome = includeDecision(draft, (state) =>
    decideCreateVirtualMachine(state, {
      type: 'CreateVirtualMachine',
      stamp: draft.stamp,
      name,
      labels,
      tenant,
      spec: admitVmSpec(name, { ...spec, disks: spec.disks.map(asExistingVolume) }),
      volumeUids: [],
    }),
  )

  // Record the owned volumes as if they had been created with the VM, so they are deleted with it.
  // A spec may list at most MAX_NEW_VOLUMES such volumes; any others outlive the VM.
  const vm = draft.get('virtualMachine', name)!
  const owned = new Set(ownedVolumes.slice(0, MAX_NEW_VOLUMES))

  // Only the volume's record keeps `encrypted`: an older client would drop it from the VM's spec.
  const disks = vm.spec.disks.map((disk) =>
    owned.has(volumeOf(disk)) ? withoutEncrypted(asOwnedVolume(draft, disk)) : disk,
  )

  draft.put('virtualMachine', name, { ...vm, spec: { ...vm.spec, disks } })
  return outcome
}

/** The disk as a reference to its volume, which is then not deleted with the VM. */
export function asExistingVolume(disk: VirtualMachineDisk): VirtualMachineDisk {
  return { ...disk, source: { type: 'Volume', volume: volumeOf(disk) } }
}

/**
 * The disk without the `encrypted` flag in its volume spec. Only the volume's own record keeps the
 * flag, because an older client would drop it from the VM's spec in an update.
 */
export function withoutEncrypted(disk: VirtualMachineDisk): VirtualMachineDisk {
  if (disk.source.type === 'Volume') return disk

  const { newVolume } = disk.source
  const { encrypted: _, ...spec } = newVolume.spec
  return { ...disk, source: { type: 'NewVolume', newVolume: { ...newVolume, spec } } }
}

/** The disk as if its volume had been created with the VM, so that it is deleted with the VM. */
function asOwnedVolume(draft: Draft, disk: VirtualMachineDisk): VirtualMachineDisk {
  const name = volumeOf(disk)
  const spec = { ...draft.get('volume', name)!.spec, sourceSnapshot: '' }
  return { ...disk, source: { type: 'NewVolume', newVolume: { name, spec, keep: false } } }
}

/** Names the volumes that the coordinator creates for a VM. */
import { localName, type VirtualMachine, type VirtualMachineSpec } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'

const MAX_NAME_LENGTH = 63
/** Leaves space for a part of the VM's name. */
const MAX_ROLE_LENGTH = 40

/** "VM-ROLE", or "VM-ROLE-2" and so on if that is taken. A long name is shortened. */
export function freeVolumeName(state: StateView, vm: string, role: string): string {
  return freeName(state.volumes, vm, role)
}

/** The first of "VM-ROLE", "VM-ROLE-2" and so on that is not taken, shortened if too long. */
export function freeName(taken: { has(id: string): boolean }, vm: string, role: string): string {
  const shortRole = role.slice(0, MAX_ROLE_LENGTH).replace(/-+$/, '')
  for (let attempt = 1; ; attempt++) {
    const suffix = attempt === 1 ? `-${shortRole}` : `-${shortRole}-${attempt}`

    // The limit applies to the name without its tenant prefix, which `localName` strips.
    const excess = Math.max(0, localName(vm).length + suffix.length - MAX_NAME_LENGTH)
    const name = vm.slice(0, vm.length - excess).replace(/-+$/, '') + suffix
    if (!taken.has(name)) return name
  }
}

/**
 * For a VM that has been reinstalled, fills in omitted volume names from its stored spec. A
 * reinstall gives the boot disk a volume with a new name, so a manifest that relies on the default
 * names would otherwise no longer match the VM.
 */
export function withReinstalledNames(
  spec: VirtualMachineSpec,
  existing: VirtualMachine | undefined,
): VirtualMachineSpec {
  if (!existing?.status.reinstalls) return spec

  const disks = spec.disks.map((disk) => {
    const { source } = disk
    const stored = existing.spec.disks.find(({ name }) => name === disk.name)?.source
    if (source.type !== 'NewVolume' || stored?.type !== 'NewVolume') return disk

    const name = source.newVolume.name || stored.newVolume.name
    return { ...disk, source: { ...source, newVolume: { ...source.newVolume, name } } }
  })

  return { ...spec, disks }
}

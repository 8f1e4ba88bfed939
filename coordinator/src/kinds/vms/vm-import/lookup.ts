/** Finds and updates the VMs whose disks are being imported. */
import { KeelsonError } from '@keelson/shared/errors'
import { subjectName } from '@keelson/shared/model'
import type { DiskImport, ImportedDisk, StateView, VmRecord } from '../../../state/index.ts'
import { findVm, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'

/** A VM during its import. */
export type ImportingVm = VmRecord & { readonly diskImport: DiskImport }

/** Whether the VM has an unfinished disk import and is not being deleted. */
export function isImporting(vm: VmRecord | undefined): vm is ImportingVm {
  return vm?.diskImport !== undefined && vm.meta.deletionRequestedAt === undefined
}

/** The VMs of all running imports. */
export function importingVms(state: StateView): readonly ImportingVm[] {
  return state
    .runningOperations()
    .filter(({ kind }) => kind === 'VirtualMachineImport')
    .map((operation) => state.virtualMachines.get(subjectName(operation)))
    .filter(isImporting)
}

/** The import that a client's session belongs to. ABORTED if another client has taken it over. */
export function findImport(state: StateView, name: string, session: string): ImportingVm {
  const vm = findVm(state, name)
  if (!isImporting(vm)) {
    refusePrecondition(
      `VM "${name}" is not being imported`,
      'keelson operation list shows how its import has ended',
    )
  }

  if (vm.diskImport.session !== session) {
    throw new KeelsonError('ABORTED', `another command has taken over the import of VM "${name}"`)
  }

  return vm
}

/** The import progress of the named disk. Raises NOT_FOUND if the VM has no such disk. */
export function findImportedDisk({ diskImport }: ImportingVm, name: string): ImportedDisk {
  const found = diskImport.disks.find(({ disk }) => disk === name)
  const nameForError = name.slice(0, 64)
  return requireFound(found, 'disk', nameForError)
}

/** The VM with a change to its import. */
export function withImport(vm: ImportingVm, change: Partial<DiskImport>): ImportingVm {
  return { ...vm, diskImport: { ...vm.diskImport, ...change } }
}

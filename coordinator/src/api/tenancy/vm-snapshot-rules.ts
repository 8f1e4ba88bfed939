/**
 * Authorizes a tenant's VM snapshots, backups, rollbacks and clones, so that they cannot extend
 * what an administrator granted to one VM.
 */
import type { VirtualMachineSpec } from '@keelson/shared/model'
import { findApp, savedSpec, volumeOf, writableDisks } from '../../kinds/index.ts'
import { priority } from './conditional-rules.ts'
import type { FieldTable } from './declarations.ts'
import { deny, type Field, type FieldRule, own, owns, use } from './references.ts'

type SpecCheck = (field: Field, spec: VirtualMachineSpec) => void

const ownsWritableDisks: SpecCheck = (field, spec) => requireOwnVolumes(field, writableDisks(spec))

const couldCreate: SpecCheck = (field, spec) => {
  requireOwnVolumes(field, spec.disks)
  use('network')({ ...field, value: spec.interfaces.map(({ network }) => network) })
  priority({ ...field, value: spec.priority })

  if (spec.rules.tolerations.length > 0) {
    deny(field, 'cannot clone a VM that has tolerations', 'ask a cluster administrator')
  }
}

function requireOwnVolumes(field: Field, disks: VirtualMachineSpec['disks']): void {
  const foreign = disks.find((disk) => !owns(field.reach, 'volume', volumeOf(disk)))
  if (foreign) {
    deny(field, `does not own the volume of disk "${foreign.name}"`, 'ask a cluster administrator')
  }
}

function ownVm(check: SpecCheck): FieldRule {
  return (field) => {
    own('virtualMachine')(field)
    const vm = field.reach.whole.virtualMachines.get(field.value as string)
    if (vm && !field.request.snapshot) check(field, vm.spec)
  }
}

function ownSnapshot(check: SpecCheck): FieldRule {
  return (field) => {
    own('vmSnapshot')(field)
    const snapshot = field.reach.whole.table('vmSnapshot').get(field.value as string)
    if (snapshot) check(field, savedSpec(field.reach.whole, snapshot))
  }
}

const ownApp: FieldRule = ({ reach, value }) => {
  if (value) findApp(reach.part, value as string)
}

/** Rules for the sources of snapshots, backups, rollbacks, reinstalls, rescues and clones. */
export const VM_SNAPSHOTS: FieldTable<FieldRule> = {
  CreateVmSnapshotRequest: { virtualMachine: ownVm(ownsWritableDisks) },
  CreateBackupRequest: { virtualMachine: ownVm(ownsWritableDisks), app: ownApp },
  RollbackVirtualMachineRequest: {
    name: ownVm(ownsWritableDisks),
    snapshot: ownSnapshot(ownsWritableDisks),
  },
  ReinstallVirtualMachineRequest: { name: ownVm(ownsWritableDisks) },
  RescueVirtualMachineRequest: { name: ownVm(ownsWritableDisks) },
  CloneVirtualMachineRequest: {
    virtualMachine: ownVm(couldCreate),
    snapshot: ownSnapshot(couldCreate),
  },
}

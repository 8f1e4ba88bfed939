/**
 * Keeps a restored spec from hot-plugging a running guest. The guest may depend on a device that it
 * got after the backup, and a disk that was detached from it may belong to another VM by now.
 */
import { sameData } from '@keelson/shared/model'
import type { ItemPart, ItemStatus } from '@keelson/shared/node-items'
import type { Draft, StateView, VmRecord } from '../../../state/index.ts'
import { desiredVmSpec } from '../../vms/vm/desired-item.ts'

/** Whether the disks or interfaces in the node's copy of the spec may differ from the record. */
export function hasOtherDevices(
  state: StateView,
  vm: VmRecord,
  node: string,
  { keepsDevices, macAddresses, volumes }: ItemPart<'machine', 'summary'>,
): boolean {
  // After an earlier restore, the stored spec does not describe the guest either.
  if (keepsDevices || !volumes) return true

  const { disks, interfaces } = desiredVmSpec(state, vm, node)
  const recordedVolumes = disks.map(({ volume }) => volume)
  const recordedMacs = interfaces.map(({ macAddress }) => macAddress)
  return (
    !sameData(volumes, recordedVolumes) || !sameData(macAddresses ?? recordedMacs, recordedMacs)
  )
}

/** Records the start time in `foundGuest`, which is cleared when the guest stops or restarts. */
export function trackFoundGuest(
  draft: Draft,
  name: string,
  node: string,
  { startedAt, state }: ItemStatus<'machine'>,
): void {
  const record = draft.get('virtualMachine', name)
  if (!record?.foundGuest || record.status.node !== node) return

  const { foundGuest, ...vm } = record
  const isAnotherRun = startedAt !== undefined && startedAt !== foundGuest.startedAt

  if (isAnotherRun && foundGuest.startedAt === undefined) {
    draft.put('virtualMachine', name, { ...vm, foundGuest: { startedAt } })
  } else if (isAnotherRun || state === 'Stopped') {
    draft.put('virtualMachine', name, vm)
  }
}

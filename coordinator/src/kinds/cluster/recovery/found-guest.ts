/**
 * Keeps a restored spec from hot-plugging a running guest. The guest may depend on a device that it
 * got after the backup, and a disk that was detached from it may belong to another VM by now.
 */
import { sameData } from '@keelson/shared/model'
import type { ItemPart, ItemStatus } from '@keelson/shared/node-items'
import type { Draft, StateView, VmRecord } from '../../../state/index.ts'
import { desiredVmSpec } from '../../vms/vm/desired-item.ts'

/**
 * Whether a guest that is found after a cluster restore may have other disks or interfaces than its
 * restored record `vm`. The last parameter is the VM's spec as the node has stored it.
 */
export function hasOtherDevices(
  state: StateView,
  vm: VmRecord,
  node: string,
  { keepsDevices, macAddresses, volumes }: ItemPart<'machine', 'summary'>,
): boolean {
  // Assume a difference if the node's spec cannot be compared: it lists no volumes, or an earlier
  // restore told the guest to keep devices that are not in that spec (`keepsDevices`).
  if (keepsDevices || !volumes) return true

  const { disks, interfaces } = desiredVmSpec(state, vm, node)
  const recordedVolumes = disks.map(({ volume }) => volume)
  const recordedMacs = interfaces.map(({ macAddress }) => macAddress)
  if (!sameData(volumes, recordedVolumes)) return true

  // If the node's spec omits the MAC addresses, the interfaces count as unchanged.
  return !sameData(macAddresses ?? recordedMacs, recordedMacs)
}

/**
 * Updates a VM's `foundGuest` marker from its node's report. The marker prevents hotplug on a guest
 * that a cluster restore found running with other devices than its spec. It lasts only until that
 * guest stops or restarts.
 */
export function trackFoundGuest(
  draft: Draft,
  name: string,
  node: string,
  { startedAt, state }: ItemStatus<'machine'>,
): void {
  const record = draft.get('virtualMachine', name)
  if (!record?.foundGuest || record.status.node !== node) return

  const { foundGuest, ...vm } = record
  const hasNewStartTime = startedAt !== undefined && startedAt !== foundGuest.startedAt

  if (hasNewStartTime && foundGuest.startedAt === undefined) {
    // This is the first report with a start time. Store the time, to recognize a restart later.
    draft.put('virtualMachine', name, { ...vm, foundGuest: { startedAt } })
  } else if (hasNewStartTime || state === 'Stopped') {
    // The guest has restarted or stopped, so store the VM without the marker.
    draft.put('virtualMachine', name, vm)
  }
}

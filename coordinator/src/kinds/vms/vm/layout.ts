/** Stores a VM's machine type and device addresses, so that they are the same on every node. */
import {
  flatName,
  isStorageName,
  type Node,
  sameData,
  storageNameOf,
  type VirtualMachine,
  type VirtualMachineDiskStatus,
} from '@keelson/shared/model'
import type { ItemStatus, VmLayout } from '@keelson/shared/node-items'
import { createTally, type Draft, type StateView, type VmRecord } from '../../../state/index.ts'

const MACHINE_TYPE = /^pc-q35-(\d+)\.(\d+)$/

/** NaN for a distribution's own types, which have no order. */
function versionOf(machineType: string): number {
  const [, major, minor] = MACHINE_TYPE.exec(machineType) ?? []
  return Number(major) * 100 + Number(minor)
}

/** Agents list it among their capabilities; empty if it is not known. */
function newestMachineType(node: Node | undefined): string {
  return node?.status.capabilities.find((one) => MACHINE_TYPE.test(one)) ?? ''
}

const countByMachineType = createTally<Node>(newestMachineType)

function commonMachineType(state: StateView): string | undefined {
  const types = [...countByMachineType(state.nodes).keys()].filter((type) => type !== '')
  return types.sort((a, b) => versionOf(a) - versionOf(b))[0]
}

/** The layout to send to a node. A new VM gets a machine type that all nodes support. */
export function desiredLayout(state: StateView, vm: VmRecord): VmLayout | undefined {
  const machineType = vm.status.machineType ?? commonMachineType(state)
  if (machineType === undefined) return undefined

  const layout = { machineType, pciBuses: {}, diskTargets: {}, ...vm.deviceAddresses }
  return withKeysRenamed(layout, new Map(diskKeys(state, vm)))
}

/** The name under which nodes know a disk's volume. */
export function storageNameOfDisk(state: StateView, { volume }: VirtualMachineDiskStatus): string {
  const record = state.volumes.get(volume)
  return record ? storageNameOf(record) : flatName(volume)
}

/** The stored key of a disk survives storage migrations, and so does its address. */
function diskKeys(
  state: StateView,
  vm: VirtualMachine,
): readonly [stored: string, onNode: string][] {
  return vm.status.disks.map((disk) => [
    `disk/${flatName(disk.volume)}`,
    `disk/${storageNameOfDisk(state, disk)}`,
  ])
}

function withKeysRenamed(layout: VmLayout, names: ReadonlyMap<string, string>): VmLayout {
  const renamed = <T>(addresses: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(
      Object.entries(addresses).map(([key, value]) => [names.get(key) ?? key, value]),
    )

  return { ...layout, pciBuses: renamed(layout.pciBuses), diskTargets: renamed(layout.diskTargets) }
}

/** Why a node's QEMU cannot provide the VM's machine type; undefined if nothing says so. */
export function whyQemuTooOld(
  state: StateView,
  { status: { machineType = '' } }: VirtualMachine,
  node: string,
): string | undefined {
  const newest = newestMachineType(state.nodes.get(node))
  return versionOf(newest) < versionOf(machineType)
    ? `its QEMU supports machine types up to ${newest}, and the VM has ${machineType}`
    : undefined
}

/** Records what the VM's own node has reported. */
export function recordLayout(
  draft: Draft,
  name: string,
  { binding, layout }: ItemStatus<'machine'>,
): void {
  const before: VmRecord | undefined = draft.get('virtualMachine', name)
  if (!before || !layout) return

  const storedKeys = new Map(
    diskKeys(draft.state, before).map(([stored, onNode]) => [onNode, stored]),
  )

  const { machineType, ...deviceAddresses } = withKeysRenamed(layout, storedKeys)
  // The report is from before a storage migration's switch.
  if (
    Object.keys(deviceAddresses.diskTargets).some((key) => isStorageName(key.slice('disk/'.length)))
  ) {
    return
  }

  const { binding: _, ...vm } = before
  const { machineType: previous = machineType, node } = vm.status
  const after: VmRecord = {
    ...vm,
    status: { ...vm.status, machineType },
    deviceAddresses,
    ...(binding && { binding: { ...binding, node } }),
  }
  if (sameData(after, before)) return

  draft.put('virtualMachine', name, after)

  if (previous !== machineType) {
    draft.event(
      'Warning',
      'MachineTypeChanged',
      `vm/${name}`,
      `from ${previous} to ${machineType} on ${node}`,
    )
  }
}

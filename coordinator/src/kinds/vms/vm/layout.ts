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

/** A sortable version number; NaN for distribution-specific machine types, which have no order. */
function versionOf(machineType: string): number {
  const [, major, minor] = MACHINE_TYPE.exec(machineType) ?? []
  return Number(major) * 100 + Number(minor)
}

/** The newest QEMU machine type of a node, from its agent's capabilities; empty if unknown. */
function newestMachineType(node: Node | undefined): string {
  return node?.status.capabilities.find((capability) => MACHINE_TYPE.test(capability)) ?? ''
}

const countByMachineType = createTally<Node>(newestMachineType)

/** The newest QEMU machine type that all nodes support: the oldest of the nodes' newest types. */
function commonMachineType(state: StateView): string | undefined {
  const types = [...countByMachineType(state.nodes).keys()].filter((type) => type !== '')
  return types.sort((a, b) => versionOf(a) - versionOf(b))[0]
}

/**
 * The QEMU machine type and device addresses to send to the VM's node, with disks keyed by the
 * names that nodes use. A new VM gets a machine type that all nodes support; the result is
 * undefined if no such type is known.
 */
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

/**
 * Pairs each disk's stored layout key with the key that nodes use. A storage migration changes
 * only the latter, so the disk keeps its address.
 */
function diskKeys(
  state: StateView,
  vm: VirtualMachine,
): readonly [stored: string, onNode: string][] {
  return vm.status.disks.map((disk) => [
    `disk/${flatName(disk.volume)}`,
    `disk/${storageNameOfDisk(state, disk)}`,
  ])
}

/** The layout with its device keys translated by `names` (old to new). Other keys are unchanged. */
function withKeysRenamed(layout: VmLayout, names: ReadonlyMap<string, string>): VmLayout {
  const renamed = <T>(addresses: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(
      Object.entries(addresses).map(([key, value]) => [names.get(key) ?? key, value]),
    )

  return { ...layout, pciBuses: renamed(layout.pciBuses), diskTargets: renamed(layout.diskTargets) }
}

/** Why a node's QEMU lacks the VM's machine type; undefined if no obstacle is known. */
export function whyQemuTooOld(
  state: StateView,
  { status: { machineType = '' } }: VirtualMachine,
  node: string,
): string | undefined {
  const newest = newestMachineType(state.nodes.get(node))

  // An unknown or distribution-specific type has the version NaN, which makes this false.
  const isTooOld = versionOf(newest) < versionOf(machineType)
  return isTooOld
    ? `its QEMU supports machine types up to ${newest}, and the VM has ${machineType}`
    : undefined
}

/**
 * Stores the virtual hardware that the VM's node reports: its QEMU machine type and device
 * addresses (`layout`), and the host CPUs, NUMA nodes or devices that it is tied to (`binding`).
 */
export function recordLayout(
  draft: Draft,
  name: string,
  { binding, layout }: ItemStatus<'machine'>,
): void {
  const before: VmRecord | undefined = draft.get('virtualMachine', name)
  if (!before || !layout) return

  // The report identifies each disk as "disk/STORAGE_NAME". Translate that to the key that the VM's
  // record uses, "disk/VOLUME_NAME".
  const storedKeys = new Map(
    diskKeys(draft.state, before).map(([stored, onNode]) => [onNode, stored]),
  )

  const { machineType, ...deviceAddresses } = withKeysRenamed(layout, storedKeys)

  // A key that is still a storage name matches no current disk. The report then predates a storage
  // migration, and storing it would lose that disk's address.
  const isOutdated = Object.keys(deviceAddresses.diskTargets).some((key) =>
    isStorageName(key.slice('disk/'.length)),
  )
  if (isOutdated) return

  const { binding: _, ...vm } = before
  const { machineType: previousType = machineType, node } = vm.status
  const after: VmRecord = {
    ...vm,
    status: { ...vm.status, machineType },
    deviceAddresses,
    ...(binding && { binding: { ...binding, node } }),
  }
  if (sameData(after, before)) return

  draft.put('virtualMachine', name, after)

  if (previousType !== machineType) {
    draft.event(
      'Warning',
      'MachineTypeChanged',
      `vm/${name}`,
      `from ${previousType} to ${machineType} on ${node}`,
    )
  }
}

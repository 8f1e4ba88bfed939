/**
 * Assigns a VM's machine type and device addresses, and keeps them stable across edits, migrations
 * and upgrades. Pure.
 */
import type { VmLayout } from '@keelson/shared/node-items'
import type { DiskSpec, VmSpec } from '../spec.ts'

/** The target of the cloud-init disk. */
export const SEED_TARGET = 'sdo'

/** The key of a disk in a layout. */
export function diskKey(volume: string): string {
  return `disk/${volume}`
}

/** The key of a network interface in a layout. */
export function interfaceKey(macAddress: string): string {
  return `interface/${macAddress.toLowerCase()}`
}

/**
 * Chooses a VM's machine type, the PCI bus of each device and the target name of each disk. Values
 * from the `previous` layouts are kept, with the first taking precedence, so that the guest sees
 * stable hardware. `machineTypes` are those of the node's QEMU, with its default first.
 */
export function assignLayout(
  spec: VmSpec,
  previous: readonly VmLayout[],
  machineTypes: readonly string[],
): VmLayout {
  // If this node's QEMU lacks the VM's machine type, the default still lets the VM fail over.
  const supportedLayout = previous.find(({ machineType }) => machineTypes.includes(machineType))
  const machineType = supportedLayout?.machineType ?? machineTypes[0]!

  const previousBuses = previous.map((layout) => layout.pciBuses)
  const pciBuses = allocateAddresses(pciKeys(spec).map(pciBusRequest), previousBuses)

  const reservedForCloudInit = { seed: SEED_TARGET }
  const diskTargets = allocateAddresses(spec.disks.map(targetRequest), [
    reservedForCloudInit,
    ...previous.map((layout) => layout.diskTargets),
  ])

  return { machineType, pciBuses, diskTargets }
}

/** Describes the PCI buses that a device may get: 1, 2, 3, … Bus 0 is the root bus. */
function pciBusRequest(key: string): AddressRequest<number> {
  return { key, nth: (index) => index + 1 }
}

/**
 * Lists the VM's PCI devices by the keys under which its layout stores their bus numbers.
 *
 * The order is that in which libvirt itself assigns buses. A stopped VM that has no saved layout
 * therefore gets the same addresses that libvirt gave it before.
 */
function pciKeys({ devices: passthroughDevices, disks, interfaces }: VmSpec): readonly string[] {
  return [
    ...interfaces.map(({ macAddress }) => interfaceKey(macAddress)),
    'scsi/0',
    'usb/0',
    'virtio-serial/0',
    ...disks.filter(({ bus }) => bus === 'Virtio').map(({ volume }) => diskKey(volume)),
    ...passthroughDevices.map((_, index) => `hostdev/${index}`),
    'memballoon/0',
    'rng/0',
  ]
}

interface AddressRequest<T> {
  readonly key: string
  /** The device's candidate addresses, indexed from 0. */
  readonly nth: (index: number) => T
  /** Whether a previous address is still valid for the device (default: always). */
  readonly canKeep?: (address: T) => boolean
}

/**
 * Assigns an address to each requested device, and returns the addresses by device key. A device
 * keeps its address from `previous`, where earlier entries take precedence. A new device avoids
 * even the addresses of removed devices, because the guest may not have released those yet.
 */
function allocateAddresses<T>(
  requests: readonly AddressRequest<T>[],
  previous: readonly Readonly<Record<string, T>>[],
): Record<string, T> {
  const deviceKeyByAddress = new Map<T, string>()
  for (const [key, address] of previous.flatMap((addresses) => Object.entries(addresses))) {
    if (!deviceKeyByAddress.has(address)) deviceKeyByAddress.set(address, key)
  }

  const assigned: Record<string, T> = {}
  for (const request of requests) {
    const address = chooseAddress(request, deviceKeyByAddress)
    deviceKeyByAddress.set(address, request.key)
    assigned[request.key] = address
  }

  return assigned
}

/**
 * Chooses a PCI bus or disk target name for the device `key`. `deviceKeyByAddress` has the
 * addresses that are taken. The device keeps its own address unless `canKeep` rejects it. Otherwise
 * it gets the first free address of `candidateAt(0)`, `candidateAt(1)` and so on.
 */
function chooseAddress<T>(
  { canKeep, key, nth: candidateAt }: AddressRequest<T>,
  deviceKeyByAddress: ReadonlyMap<T, string>,
): T {
  for (const [address, deviceKey] of deviceKeyByAddress) {
    if (deviceKey === key && (canKeep === undefined || canKeep(address))) return address
  }

  let index = 0
  while (deviceKeyByAddress.has(candidateAt(index))) index++
  return candidateAt(index)
}

/**
 * Describes the target names that a disk may get: "vda", "vdb", … on virtio, and "sda", "sdb", … on
 * other buses. A disk keeps its previous name only if the prefix still fits its bus.
 */
function targetRequest({ bus, volume }: DiskSpec): AddressRequest<string> {
  const prefix = bus === 'Virtio' ? 'vd' : 'sd'
  return {
    key: diskKey(volume),
    nth: (index) => prefix + driveLetters(index),
    canKeep: (target) => target.startsWith(prefix),
  }
}

/** "a" to "z", then "aa", "ab", … */
function driveLetters(index: number): string {
  const last = String.fromCharCode(97 + (index % 26))
  return index < 26 ? last : driveLetters(Math.floor(index / 26) - 1) + last
}

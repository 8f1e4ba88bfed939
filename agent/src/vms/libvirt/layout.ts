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
  // If this node's QEMU lacks the VM's machine type, use the default, so the VM can still fail
  // over.
  const supported = previous.find(({ machineType }) => machineTypes.includes(machineType))
  return {
    machineType: supported?.machineType ?? machineTypes[0]!,
    pciBuses: allocateAddresses(
      // The candidates for a new device are the buses 1, 2, 3, …; bus 0 is the root bus.
      pciKeys(spec).map((key) => ({ key, nth: (index) => index + 1 })),
      previous.map(({ pciBuses }) => pciBuses),
    ),
    diskTargets: allocateAddresses(spec.disks.map(targetRequest), [
      { seed: SEED_TARGET },
      ...previous.map(({ diskTargets }) => diskTargets),
    ]),
  }
}

/**
 * The layout keys of the VM's PCI devices. They are in the order in which libvirt itself assigns
 * buses, so that a stopped VM with no saved layout gets the addresses that it had before.
 */
function pciKeys({ devices, disks, interfaces }: VmSpec): readonly string[] {
  return [
    ...interfaces.map(({ macAddress }) => interfaceKey(macAddress)),
    'scsi/0',
    'usb/0',
    'virtio-serial/0',
    ...disks.filter(({ bus }) => bus === 'Virtio').map(({ volume }) => diskKey(volume)),
    ...devices.map((_, index) => `hostdev/${index}`),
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
  const owners = new Map<T, string>()
  for (const [key, address] of previous.flatMap((addresses) => Object.entries(addresses))) {
    if (!owners.has(address)) owners.set(address, key)
  }

  const assigned: Record<string, T> = {}
  for (const { canKeep = () => true, key, nth: candidateAt } of requests) {
    // Reuse the device's previous address if still valid, or else take its first free candidate.
    let address = [...owners].find(
      ([previousAddress, owner]) => owner === key && canKeep(previousAddress),
    )?.[0]
    for (let index = 0; address === undefined; index++) {
      if (!owners.has(candidateAt(index))) address = candidateAt(index)
    }

    owners.set(address, key)
    assigned[key] = address
  }

  return assigned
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

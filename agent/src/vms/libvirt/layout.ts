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
 * The layout for a spec. Each device keeps its address from the first `previous` layout with one.
 * `machineTypes` are those of the node's QEMU, with its default first.
 */
export function assignLayout(
  spec: VmSpec,
  previous: readonly VmLayout[],
  machineTypes: readonly string[],
): VmLayout {
  // Starting with another machine type is better than not failing over at all.
  const supported = previous.find(({ machineType }) => machineTypes.includes(machineType))
  return {
    machineType: supported?.machineType ?? machineTypes[0]!,
    pciBuses: allocateAddresses(
      pciKeys(spec).map((key) => ({ key, nth: (index) => index + 1 })),
      previous.map(({ pciBuses }) => pciBuses),
    ),
    diskTargets: allocateAddresses(spec.disks.map(targetRequest), [
      { seed: SEED_TARGET },
      ...previous.map(({ diskTargets }) => diskTargets),
    ]),
  }
}

/** In libvirt's assignment order, so that a stopped VM with no saved layout keeps its addresses. */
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

/** A new device avoids all previous addresses: the guest may still hold a removed device. */
function allocateAddresses<T>(
  requests: readonly AddressRequest<T>[],
  previous: readonly Readonly<Record<string, T>>[],
): Record<string, T> {
  const owners = new Map<T, string>()
  for (const [key, address] of previous.flatMap((addresses) => Object.entries(addresses))) {
    if (!owners.has(address)) owners.set(address, key)
  }

  const assigned: Record<string, T> = {}
  for (const { canKeep = () => true, key, nth } of requests) {
    let address = [...owners].find(([held, owner]) => owner === key && canKeep(held))?.[0]
    for (let index = 0; address === undefined; index++) {
      if (!owners.has(nth(index))) address = nth(index)
    }

    owners.set(address, key)
    assigned[key] = address
  }

  return assigned
}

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

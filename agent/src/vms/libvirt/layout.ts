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
 * The layout for a spec. Each device keeps its address from the first of `known` that has one.
 * `machineTypes` are those of the node's QEMU, with its default first.
 */
export function assignLayout(
  spec: VmSpec,
  known: readonly VmLayout[],
  machineTypes: readonly string[],
): VmLayout {
  // Starting with another machine type is better than not failing over at all.
  const supported = known.find(({ machineType }) => machineTypes.includes(machineType))
  return {
    machineType: supported?.machineType ?? machineTypes[0]!,
    pciBuses: allocate(
      pciKeys(spec).map((key) => ({ key, nth: (index) => index + 1 })),
      known.map(({ pciBuses }) => pciBuses),
    ),
    diskTargets: allocate(spec.disks.map(targetRequest), [
      { seed: SEED_TARGET },
      ...known.map(({ diskTargets }) => diskTargets),
    ]),
  }
}

/** In libvirt's own order, so that a VM which was stopped without a layout finds its addresses. */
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
  /** The addresses that the device can have, from 0. */
  readonly nth: (index: number) => T
  /** Default: it can keep any address that it had. */
  readonly canKeep?: (address: T) => boolean
}

/** A new device avoids all known addresses: the guest may not have released a removed one yet. */
function allocate<T>(
  requests: readonly AddressRequest<T>[],
  known: readonly Readonly<Record<string, T>>[],
): Record<string, T> {
  const owners = new Map<T, string>()
  for (const [key, address] of known.flatMap((one) => Object.entries(one))) {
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
    nth: (index) => prefix + letters(index),
    canKeep: (target) => target.startsWith(prefix),
  }
}

/** "a" to "z", then "aa", "ab", … */
function letters(index: number): string {
  const last = String.fromCharCode(97 + (index % 26))
  return index < 26 ? last : letters(Math.floor(index / 26) - 1) + last
}

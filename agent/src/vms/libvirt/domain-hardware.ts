/** Reads device addresses and host bindings from a domain's XML. */
import { basename } from 'node:path'
import { parseCpuList } from '@keelson/shared/hardware'
import type { VmBinding, VmLayout } from '@keelson/shared/node-items'
import { diskKey, interfaceKey } from './layout.ts'
import { attributeAt, findAll, type XmlElement } from './xml.ts'

/**
 * Reads a domain's machine type, each device's PCI bus and each disk's target name from its XML.
 * This includes the controllers that libvirt has added.
 *
 * Devices are identified by layout keys, such as "scsi/0" for the first SCSI controller.
 */
export function readLayout(domain: XmlElement): VmLayout {
  const pciBuses: Record<string, number> = {}
  const diskTargets: Record<string, string> = {}
  for (const type of ['interface', 'controller', 'disk', 'hostdev', 'memballoon', 'rng']) {
    for (const [index, device] of findAll(domain, `devices/${type}`).entries()) {
      const key = layoutKeyOf(device, index)
      const bus = Number(attributeAt(device, 'address', 'bus'))

      // Bus 0 is the root bus. A layout records only devices behind a PCIe root port.
      if (attributeAt(device, 'address', 'type') === 'pci' && bus > 0) pciBuses[key] = bus
      if (type === 'disk') diskTargets[key] = attributeAt(device, 'target', 'dev')
    }
  }

  return { machineType: attributeAt(domain, 'os/type', 'machine'), pciBuses, diskTargets }
}

/**
 * The stable key under which a device's address is stored: NICs go by MAC address, disks by volume,
 * controllers by type and number, and other devices by `index` among those of their kind.
 */
function layoutKeyOf(device: XmlElement, index: number): string {
  const { attributes, name } = device
  if (name === 'interface') return interfaceKey(attributeAt(device, 'mac', 'address'))
  if (name === 'disk') return diskKey(basename(readDiskDevice(device)))
  return name === 'controller' ? `${attributes.type}/${attributes.index}` : `${name}/${index}`
}

/** The host CPUs, NUMA nodes and PCI devices that a domain is bound to; undefined if none. */
export function readBinding(domain: XmlElement): VmBinding | undefined {
  const cpuIds = parseCpuList(attributeAt(domain, 'vcpu', 'cpuset'))
  const numaNodes = parseCpuList(attributeAt(domain, 'numatune/memory', 'nodeset'))
  const devices = findAll(domain, 'devices/hostdev/source/address').map(({ attributes: pci }) =>
    `${pci.domain}:${pci.bus}:${pci.slot}.${pci.function}`.replaceAll('0x', ''),
  )

  const isBound = cpuIds.length + numaNodes.length + devices.length > 0
  return isBound ? { cpuIds, numaNodes, devices } : undefined
}

/**
 * The path of a disk's block device. While a storage migration has put an overlay file on the disk,
 * the device is the overlay's backing store.
 */
export function readDiskDevice(disk: XmlElement): string {
  return attributeAt(disk, 'source', 'dev') || attributeAt(disk, 'backingStore/source', 'dev')
}

/** Reads device addresses and host bindings from a domain's XML. */
import { basename } from 'node:path'
import { parseCpuList } from '@keelson/shared/hardware'
import type { VmBinding, VmLayout } from '@keelson/shared/node-items'
import { diskKey, interfaceKey } from './layout.ts'
import { attributeAt, findAll, type XmlElement } from './xml.ts'

/** The layout of a domain, including the controllers that libvirt has added. */
export function readLayout(domain: XmlElement): VmLayout {
  const pciBuses: Record<string, number> = {}
  const diskTargets: Record<string, string> = {}
  for (const type of ['interface', 'controller', 'disk', 'hostdev', 'memballoon', 'rng']) {
    for (const [index, device] of findAll(domain, `devices/${type}`).entries()) {
      const key = layoutKeyOf(device, index)
      const bus = Number(attributeAt(device, 'address', 'bus'))
      if (attributeAt(device, 'address', 'type') === 'pci' && bus > 0) pciBuses[key] = bus
      if (type === 'disk') diskTargets[key] = attributeAt(device, 'target', 'dev')
    }
  }

  return { machineType: attributeAt(domain, 'os/type', 'machine'), pciBuses, diskTargets }
}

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

/** The path of a disk's block device, also below the overlay of a storage migration. */
export function readDiskDevice(disk: XmlElement): string {
  return attributeAt(disk, 'source', 'dev') || attributeAt(disk, 'backingStore/source', 'dev')
}

/**
 * Derives a disk's physical location, stable across reboots, from its PCI address and the position
 * below it. The kernel numbers SCSI hosts and ATA ports in discovery order, so each number is
 * replaced by its rank among its siblings.
 */

import { byName, type SysReader } from '../sysfs/index.ts'
import type { RawDisk } from './attributes.ts'

/** Parts of a sysfs path that say nothing about the position. */
const NOISE = /^(block|nvme|nvme\d+|virtio\d+|target[\d:]+|rport-.*|mmc_host|devices|virtual)$/

/** The location of a disk, such as "pci-0000:00:1f.2/ata1/0:0:0". */
export function stableDiskLocation(reader: SysReader, disk: RawDisk): string {
  const { sysPath, pciAddress, kernelName, namespaceId } = disk
  const namespace = namespaceId === undefined ? '' : `/ns${namespaceId}`
  if (kernelName.startsWith('nvme') && pciAddress) return `pci-${pciAddress}${namespace}`

  const at = pciAddress === undefined ? -1 : sysPath.lastIndexOf(`/${pciAddress}/`)
  const start = at < 0 ? '/sys/devices'.length : at + (pciAddress?.length ?? 0) + 1
  const below = sysPath.slice(start + 1).split('/')
  let parent = sysPath.slice(0, start)
  const parts: string[] = at < 0 ? [] : [`pci-${pciAddress}`]
  for (const part of below) {
    if (part === kernelName) break

    const word = stableWord(reader, parent, part)
    if (word !== undefined) parts.push(word)

    parent = `${parent}/${part}`
  }

  return parts.length === 0 ? kernelName : parts.join('/')
}

function stableWord(reader: SysReader, parent: string, part: string): string | undefined {
  if (NOISE.test(part)) return undefined

  const scsi = /^\d+:(\d+:\d+:\d+)$/.exec(part)?.[1]
  if (scsi !== undefined) return scsi

  const numbered = /^(ata|host|mmc)\d+$/.exec(part)?.[1]
  if (numbered !== undefined) {
    const siblings = reader
      .names(parent)
      .filter((name) => new RegExp(`^${numbered}\\d+$`).test(name))

    const rank = [...siblings].sort(byName).indexOf(part) + 1

    // A single SCSI host adds no information to its ATA port.
    return numbered === 'host' && siblings.length < 2 ? undefined : `${numbered}${rank}`
  }

  // SAS names start with the SCSI host number: "end_device-0:3" is device 3, whatever the host.
  return part.replace(/^(end_device|port|expander|phy)-\d+:/, '$1-')
}

/** Builds OVAs for tests, laid out like those of VMware's exporter. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** A device with these fields. */
export function item(fields: Readonly<Record<string, string | number>>): string {
  const elements = Object.entries(fields).map(
    ([name, value]) => `<rasd:${name}>${value}</rasd:${name}>`,
  )

  return `<Item>${elements.join('')}</Item>`
}

/** A VM with 1 vCPU, 128 MiB, one interface, "disk.vmdk" and an empty disk of 8 MiB. */
export function descriptor(capacityMib: number, settings = ''): string {
  const disk = (id: string, address: number): string =>
    item({ AddressOnParent: address, HostResource: `ovf:/disk/${id}`, Parent: 3, ResourceType: 17 })

  const mib = 'byte * 2^20'
  return `<?xml version="1.0"?>
<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1">
  <References><File ovf:href="disk.vmdk" ovf:id="file1"/></References>
  <DiskSection>
    <Disk ovf:capacity="8388608" ovf:diskId="scratch"/>
    <Disk ovf:capacity="${capacityMib}" ovf:capacityAllocationUnits="${mib}"
      ovf:diskId="system" ovf:fileRef="file1"/>
  </DiskSection>
  <VirtualSystem ovf:id="vm">
    <OperatingSystemSection ovf:id="96" vmw:osType="debian12_64Guest"/>
    <VirtualHardwareSection>
      ${item({ InstanceID: 1, ResourceType: 3, VirtualQuantity: 1 })}
      ${item({ AllocationUnits: mib, InstanceID: 2, ResourceType: 4, VirtualQuantity: 128 })}
      ${item({ InstanceID: 3, ResourceSubType: 'VirtualSCSI', ResourceType: 6 })}
      ${disk('scratch', 1)}
      ${disk('system', 0)}
      ${item({ Connection: 'VM Network', ResourceSubType: 'VmxNet3', ResourceType: 10 })}
      ${settings}
    </VirtualHardwareSection>
  </VirtualSystem>
</Envelope>
`
}

/** Converts a raw disk. Like VMware, and unlike qemu-img, it ends the stream with a footer. */
export function streamOptimizedVmdk(rawPath: string): Buffer {
  const path = `${rawPath}.vmdk`
  execFileSync('qemu-img', [
    'convert',
    '-O',
    'vmdk',
    '-o',
    'subformat=streamOptimized',
    rawPath,
    path,
  ])

  const stream = readFileSync(path)
  rmSync(path)

  // A footer marker, a copy of the header, and the end-of-stream marker.
  const footer = Buffer.alloc(3 * 512)
  footer.writeUInt32LE(1, 0)
  footer.writeUInt32LE(3, 12)
  stream.copy(footer, 512, 0, 512)

  const grainDirectoryOffset = 56
  stream.writeBigInt64LE(-1n, grainDirectoryOffset)
  return Buffer.concat([stream, footer])
}

/** Writes the files and their manifest with tar, and returns `path`. */
export function packOva(
  path: string,
  files: Readonly<Record<string, string | Buffer>>,
  format = 'ustar',
): string {
  const directory = `${path}.d`
  const manifest = Object.entries(files).map(
    ([name, data]) => `SHA256(${name})= ${createHash('sha256').update(data).digest('hex')}\n`,
  )

  const all = { 'vm.mf': manifest.join(''), ...files }
  mkdirSync(directory)
  for (const [name, data] of Object.entries(all)) writeFileSync(join(directory, name), data)
  execFileSync('tar', [`--format=${format}`, '-cf', path, '-C', directory, ...Object.keys(all)])
  rmSync(directory, { recursive: true })
  return path
}

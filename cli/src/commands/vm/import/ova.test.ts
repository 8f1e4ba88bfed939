import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { readChunk } from '../../image/upload.ts'
import { descriptor, item, packOva } from './fixture.ts'
import { type Ova, type OvaChoices, readOva } from './ova.ts'
import { checkOvaBoot } from './ova-boot.ts'
import { parseOvf } from './ovf.ts'
import type { ImportFlags } from './spec.ts'

const MIB = 2 ** 20
const OVF = descriptor(32)
const EFI = '<vmw:Config vmw:key="firmware" vmw:value="efi"/>'
const SECURE = '<vmw:Config vmw:key="bootOptions.efiSecureBootEnabled" vmw:value="true"/>'
const directory = mkdtempSync(join(tmpdir(), 'keelson-ova-'))
afterAll(() => rmSync(directory, { recursive: true }))

function pack(files: Readonly<Record<string, string | Buffer>>, format?: string): string {
  return packOva(
    join(directory, 'vm.ova'),
    { 'vm.ovf': OVF, 'disk.vmdk': 'data', ...files },
    format,
  )
}

async function firstDisk(path: string, cutAt?: number) {
  await using file = await open(path)
  const sizeBytes = cutAt ?? (await file.stat()).size
  const content = (await readOva({ name: 'vm.ova', file, startBytes: 0, sizeBytes })).disks[0]!
    .content!

  return { ...content, text: String(await readChunk(content, 0)) }
}

it("reads a VM's hardware from an OVF descriptor, and sorts the disks by controller address", () => {
  expect(parseOvf(OVF)).toEqual({
    vcpus: 1,
    memoryBytes: 128 * MIB,
    firmware: 'bios',
    isWindows: false,
    lacksAhci: false,
    hasTpm: false,
    disks: [
      { address: 'scsi0:0', isCd: false, capacityBytes: 32 * MIB, href: 'disk.vmdk' },
      { address: 'scsi0:1', isCd: false, capacityBytes: 8 * MIB },
    ],
    options: [],
    omissions: [],
    networks: ['VM Network'],
  })
})

const cpus = (configuration: string, count: number): string =>
  `<Item ovf:configuration="${configuration}"><InstanceID>1</InstanceID><ResourceType>3</ResourceType><VirtualQuantity>${count}</VirtualQuantity></Item>`

const OPTIONS =
  '<DeploymentOptionSection><Configuration id="s"/><Configuration id="l" default="true"/></DeploymentOptionSection>'

it.each([
  [{ firmware: 'uefi' }, descriptor(32, EFI)],
  [{ firmware: 'uefi-secure-boot' }, descriptor(32, EFI + SECURE)],
  [{ firmware: 'uefi' }, descriptor(32, '<vbox:Machine><Firmware type="EFI"/></vbox:Machine>')],
  [{ isWindows: true }, OVF.replace('debian12', 'windows2019srv')],
  [{ lacksAhci: true }, OVF.replace('debian12', 'winNetStandard')],
  [
    { smbiosUuid: '33221100-5544-7766-8899-aabbccddeeff' },
    descriptor(32, '<Config key="uuid" value="00112233-4455-6677-8899-AABBCCDDEEFF"/>'),
  ],
  [{ isWindows: false }, OVF.replace('debian12', 'darwin19')],
  [{ memoryBytes: 128 * MIB }, OVF.replace('>byte * 2^20<', '>MegaBytes<')],
  [{ vcpus: 8 }, descriptor(32, OPTIONS + cpus('s', 2) + cpus('m l', 8))],
  [{ omissions: ['unattached disks left out: system'] }, OVF.replaceAll('>17<', '>24<')],
])('reads the settings %j from an OVF descriptor', (expected, xml) => {
  expect(parseOvf(xml)).toMatchObject(expected)
})

it('reads the CPU count of the chosen OVF deployment option, and refuses an unknown option', () => {
  const xml = descriptor(32, OPTIONS + cpus('s', 2) + cpus('l', 8))
  expect(parseOvf(xml, 's').vcpus).toBe(2)
  expect(() => parseOvf(xml, 'xl')).toThrow('it has l, s')
})

it('reads the same hardware from an OVF 0.9 descriptor as from an OVF 1 descriptor', () => {
  const old = OVF.replace(/<(\w+Section)/g, '<Section xsi:type="ovf:$1_Type"')
    .replace(/<\/\w+Section>/g, '</Section>')
    .replace('<VirtualSystem', '<Content xsi:type="ovf:VirtualSystem_Type"')
    .replace('</VirtualSystem', '</Content')
    .replaceAll('InstanceID', 'InstanceId')

  expect(parseOvf(old)).toEqual(parseOvf(OVF))
})

const setting = (key: string, value: string): string =>
  `<vmw:ExtraConfig vmw:key="${key}" vmw:value="${value}"/>`

/** Lists a second controller first, with a blank disk, and adds a CD. */
function appliance(extra = ''): string {
  const size = { VirtualQuantity: 5, AllocationUnits: 'byte*1024*1024' }
  const devices = [
    item({ InstanceID: 20, ResourceType: 6, Address: 1 }),
    item({ InstanceID: 21, ResourceType: 17, Parent: 20, ...size }),
    item({ InstanceID: 22, ResourceType: 5, Address: 0 }),
    item({ InstanceID: 23, ResourceType: 15, Parent: 22, HostResource: 'ovf:/file/cd' }),
    item({ InstanceID: 24, ResourceType: 15, Parent: 22, AddressOnParent: 1 }),
  ]

  return descriptor(32, extra)
    .replace('<Item>', `${devices.join('')}<Item>`)
    .replace('<File', '<File ovf:id="cd" ovf:href="setup.iso"/><File')
}

it.each([
  ['scsi0:0 scsi0:1 scsi1:0 ide0:0', ''],
  ['scsi0:0 scsi0:1 scsi1:0 ide0:0', '<Order position="1" device="HardDisk"/>'],
  ['scsi1:0 scsi0:0 scsi0:1 ide0:0', '<vmw:BootOrderSection vmw:instanceId="21" vmw:type="disk"/>'],
  ['ide0:0 scsi0:0 scsi0:1 scsi1:0', '<vmw:BootOrderSection vmw:type="cdrom"/>'],
  ['scsi0:1 scsi1:0 scsi0:0 ide0:0', setting('bios.hddOrder', 'SCSI0:1, scsi1:0')],
  ['ide0:0 scsi0:0 scsi0:1 scsi1:0', setting('bios.bootOrder', 'cdrom,hdd')],
  [
    'ide0:0 scsi0:0 scsi0:1 scsi1:0',
    '<Order position="2" device="HardDisk"/><Order position="1" device="DVD"/>',
  ],
])('sorts the disks into the boot order %s if the OVF descriptor contains %j', (order, extra) => {
  const { disks } = parseOvf(appliance(extra))
  expect(disks.map(({ address }) => address)).toEqual(order.split(' '))
})

it('imports the CD images and blank disks of an OVA, and lets the user choose the boot disk or leave CDs out', async () => {
  async function read(iso: string, choices?: OvaChoices): Promise<Ova> {
    await using file = await open(pack({ 'vm.ovf': appliance(), [iso]: 'iso' }))
    const { size: sizeBytes } = await file.stat()
    return await readOva({ name: 'vm.ova', file, startBytes: 0, sizeBytes }, choices)
  }

  const { disks } = await read('setup.iso', { bootDisk: 'scsi1:0' })
  expect(disks.map(({ capacityBytes }) => capacityBytes)).toEqual([5 * MIB, 32 * MIB, 8 * MIB, 3])

  for (const ova of [await read('other.iso'), await read('setup.iso', { skipCds: true })]) {
    expect(ova.disks).toHaveLength(3)
    expect(ova.omissions).toEqual([expect.stringContaining('CD images left out: setup.iso')])
  }

  await expect(read('setup.iso', { bootDisk: 'sata0:0' })).rejects.toThrow('has no disk at')
})

it.each([
  ['OVF properties left out: password;', '<Property ovf:key="password" ovf:value="secret"/>'],
  ['NVRAM left out: vm.nvram', '<File ovf:id="vars" ovf:href="vm.nvram"/>'],
  ['files left out: notes.txt', '<File ovf:id="notes" ovf:href="notes.txt"/>'],
  ['devices left out: serial port', item({ ResourceType: 21 })],
  ['devices left out: GPU', item({ ResourceType: 1, ElementName: 'GPU' })],
  ['00:50:56:00:00:01', item({ ResourceType: 10, Address: '00:50:56:00:00:01' })],
  ['2 cores per socket', item({ ResourceType: 3, CoresPerSocket: 2 })],
  ['nested virtualization', setting('nestedHVEnabled', 'TRUE')],
  ['network boot', setting('bios.bootOrder', 'ethernet0,hdd')],
])('warns "%s" about a part of the OVF descriptor that is not imported', (warning, extra) => {
  expect(parseOvf(descriptor(32, extra)).omissions).toEqual([expect.stringContaining(warning)])
})

it.each(['gnu', 'pax'])('finds a disk with a long name in a %s archive', async (format) => {
  const name = `my ${'long'.repeat(40)}.vmdk`
  const files = { 'vm.ovf': OVF.replace('disk.vmdk', encodeURI(name)), [name]: 'long' }
  expect(await firstDisk(pack(files, format))).toMatchObject({
    text: 'long',
    checksums: { sha256: expect.any(String) },
  })
})

it.each(['utf8', 'utf16le'] as const)(
  'reads an OVF descriptor and manifest that were saved as %s with a BOM and CRLF line endings',
  async (encoding) => {
    const saved = (text: string): Buffer =>
      Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, encoding)

    const files = { 'vm.ovf': saved(OVF), 'vm.mf': saved('SHA1 (disk.vmdk) = ab12\n') }
    expect(await firstDisk(pack(files))).toMatchObject({
      text: 'data',
      checksums: { sha1: 'ab12' },
    })
  },
)

it.each([0, 1, 200])('says that a text file of %i words is not an OVA', async (count) => {
  const path = join(directory, 'notes.txt')
  writeFileSync(path, 'text\n'.repeat(count))
  await expect(firstDisk(path)).rejects.toThrow('is not an OVA')
})

it('refuses an OVA archive that is truncated anywhere between its first header and the end of its last disk', async () => {
  const path = pack({})
  const { startBytes } = await firstDisk(path)
  for (let cutAt = 512; cutAt <= startBytes; cutAt += 128) {
    await expect(firstDisk(path, cutAt)).rejects.toThrow(/truncated|no \.ovf descriptor/)
  }
})

it.each([
  ['does not contain the disk "../disk.vmdk"', OVF.replace('disk.vmdk', '../disk.vmdk')],
  ['does not contain the disk "https:', OVF.replace('disk.vmdk', 'https://a.invalid/disk.vmdk')],
  ['has a parent', OVF.replace('ovf:fileRef', 'ovf:parentRef="scratch" ovf:fileRef')],
  ['into chunks', OVF.replace('ovf:href', 'ovf:chunkSize="1" ovf:href')],
  ['describes 2 VMs', OVF.replace('</Envelope>', '<VirtualSystem/></Envelope>')],
  ['invalid capacity', descriptor(2 ** 40)],
  ['is not valid XML', '<!DOCTYPE a [<!ENTITY b SYSTEM "disk.vmdk">]><a>&b;</a>'],
  ['is larger than 2 MiB', OVF + ' '.repeat(2 * MIB)],
])('refuses an unusable OVF descriptor with the message: %s', async (message, xml) => {
  await expect(firstDisk(pack({ 'vm.ovf': xml }))).rejects.toThrow(message)
})

it.each([
  ['cannotBoot', 'no disk or CD has any data', OVF.replace('ovf:fileRef="file1"', '')],
  ['cannotBoot', 'AHCI', OVF.replace('debian12', 'winXPPro')],
  ['bootRisks', 'virtio_blk', OVF],
])(
  'the boot check of an OVA reports a problem under %s that mentions "%s"',
  async (list, text, xml) => {
    await using file = await open(pack({ 'vm.ovf': xml }))
    const { size: sizeBytes } = await file.stat()
    const ova = await readOva({ name: 'vm.ova', file, startBytes: 0, sizeBytes })

    expect(checkOvaBoot(ova, {} as ImportFlags)).toEqual({
      cannotBoot: [],
      bootRisks: [],
      [list]: [expect.stringContaining(text)],
    })
  },
)

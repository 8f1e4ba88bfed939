import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { readChunk } from '../../image/upload.ts'
import { descriptor, packOva } from './fixture.ts'
import { readOva } from './ova.ts'
import { parseOvf } from './ovf.ts'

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

it('reads the hardware, with the disks in the order of their addresses', () => {
  expect(parseOvf(OVF)).toEqual({
    vcpus: 1,
    memoryBytes: 128 * MIB,
    firmware: 'bios',
    isWindows: false,
    hasTpm: false,
    disks: [{ capacityBytes: 32 * MIB, href: 'disk.vmdk' }, { capacityBytes: 8 * MIB }],
    unusedDisks: [],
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
  [{ isWindows: false }, OVF.replace('debian12', 'darwin19')],
  [{ memoryBytes: 128 * MIB }, OVF.replace('>byte * 2^20<', '>MegaBytes<')],
  [{ vcpus: 8 }, descriptor(32, OPTIONS + cpus('s', 2) + cpus('m l', 8))],
  [{ unusedDisks: ['scratch'] }, OVF.replace('>17<', '>15<')],
])('finds %j', (expected, xml) => {
  expect(parseOvf(xml)).toMatchObject(expected)
})

it.each(['gnu', 'pax'])('finds a disk with a long name in a %s archive', async (format) => {
  const name = `my ${'long'.repeat(40)}.vmdk`
  const files = { 'vm.ovf': OVF.replace('disk.vmdk', encodeURI(name)), [name]: 'long' }
  expect(await firstDisk(pack(files, format))).toMatchObject({
    text: 'long',
    checksums: { sha256: expect.any(String) },
  })
})

it.each(['utf8', 'utf16le'] as const)('reads %s with a BOM and CRLF', async (encoding) => {
  const saved = (text: string): Buffer =>
    Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, encoding)
  const files = { 'vm.ovf': saved(OVF), 'vm.mf': saved('SHA1 (disk.vmdk) = ab12\n') }
  expect(await firstDisk(pack(files))).toMatchObject({ text: 'data', checksums: { sha1: 'ab12' } })
})

it.each([0, 1, 200])('says that a text file of %i words is not an OVA', async (count) => {
  const path = join(directory, 'notes.txt')
  writeFileSync(path, 'text\n'.repeat(count))
  await expect(firstDisk(path)).rejects.toThrow('is not an OVA')
})

it('refuses an archive that is cut off between its first header and the end of its last disk', async () => {
  const path = pack({})
  const { startBytes } = await firstDisk(path)
  for (let cutAt = 512; cutAt <= startBytes; cutAt += 128)
    await expect(firstDisk(path, cutAt)).rejects.toThrow(/truncated|no \.ovf descriptor/)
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
])('refuses a descriptor: %s', async (message, xml) => {
  await expect(firstDisk(pack({ 'vm.ovf': xml }))).rejects.toThrow(message)
})

/**
 * The files in `testdata` are the output of virsh 9.0.0 for a VM from `renderDomain`, which was
 * started paused with 1 GiB and then given a DIMM of 256 MiB.
 */
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parseDomain, readStats, readVirtualization } from './domain-state.ts'

const recorded = (name: string) =>
  readFileSync(new URL(`./testdata/${name}`, import.meta.url), 'utf8')

const [live, inactive] = [recorded('live.xml'), recorded('inactive.xml')]
const [stats] = readStats(recorded('domstats.txt')).values()
const read = (edit = (xml: string) => xml) => parseDomain(stats!, edit(live), edit(inactive), '')
const MIB = 2 ** 20

it('reads the disks, interfaces, size and metadata of a VM', () => {
  expect(read()).toMatchObject({
    power: { is: 'Paused', by: 'Person' },
    metadata: { definition: '2f32d5fb7e144e0c', compute: 'd77c41033dfe6ebd', stopSeconds: 120 },
    compute: 'd77c41033dfe6ebd',
    disks: [
      { device: '/run/r&d/root', target: 'vda', bus: 'virtio', sizeBytes: MIB },
      { device: '/run/r&d/data', target: 'sda', bus: 'scsi', sizeBytes: 2 * MIB },
    ],
    nics: [
      { type: 'ethernet', macAddress: '02:00:00:00:00:01', alias: 'ua-be19513423056279' },
      { type: 'bridge', macAddress: '02:00:00:00:00:02', link: 'vm020000000002' },
    ],
    size: { vcpus: 2, maxVcpus: 8, memoryBytes: 1_280 * MIB, maxMemoryBytes: 4_096 * MIB },
    links: ['vm020000000001'],
    isEmulated: true,
    hasAgent: false,
  })
})

const OTHER_DISK = "<disk type='block'><target dev='vdz' bus='virtio'/></disk>"

it.each<[string, (xml: string) => string]>([
  ['double quotes', (xml) => xml.replaceAll("'", '"')],
  ['another attribute order', (xml) => xml.replace(/( \w+='[^']*')( \w+='[^']*')/g, '$2$1')],
  ['character references', (xml) => xml.replaceAll('&amp;', '&#38;')],
  ['a disk in a comment', (xml) => xml.replace('<devices>', `$&<!-- ${OTHER_DISK} -->`)],
  [
    "a disk in another tool's metadata",
    (xml) => xml.replace('<metadata>', `$&<backup xmlns='urn:backup'>${OTHER_DISK}</backup>`),
  ],
])('parses the same state from domain XML with %s', (_, edit) => {
  expect(edit(live)).not.toBe(live)
  expect(read(edit)).toEqual(read())
})

it.each([
  ['a guest agent', "'disconnected'", "'connected'", { hasAgent: true }],
  ['KVM', "<domain type='qemu'", "<domain type='kvm'", { isEmulated: false }],
  ['full memory slots', "slots='16'", "slots='1'", { size: { maxMemoryBytes: 1_280 * MIB } }],
  ['that all vCPUs are online', " current='2'", '', { size: { vcpus: 8 } }],
  ['a generated alias', 'ua-be19513423056279', 'net0', { nics: [{ alias: '' }, {}] }],
  ['an unmanaged VM', /<metadata>.*<\/metadata>/s, '', { metadata: undefined }],
])('detects %s in the domain XML', (_, from, to, expected) => {
  expect(read((xml) => xml.replace(from, to))).toMatchObject(expected)
})

it('refuses truncated XML instead of reporting a VM without disks', () => {
  expect(() => read((xml) => xml.slice(0, xml.indexOf('<disk')))).toThrow('malformed XML')
})

it('reads the virtualization type from the domain capabilities', () => {
  const xml = recorded('domcapabilities.xml')
  expect(readVirtualization(xml)).toBe('qemu')
  expect(readVirtualization(xml.replace('<domain>qemu', '<domain>kvm'))).toBe('kvm')
})

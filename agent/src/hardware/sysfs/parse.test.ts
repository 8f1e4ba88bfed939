import { describe, expect, it } from 'vitest'
import { parseVolumeGroupName } from '../disks/partitions.ts'
import { vpdAta, vpdRpm, vpdSerial } from '../disks/vpd.ts'
import {
  compact,
  numberList,
  parseKeyValueLines,
  pciAddressOf,
  printableAscii,
  sizeBytes,
  uint,
} from './parse.ts'

describe('uint', () => {
  it.each([
    ['0', 0],
    ['9007199254740991', Number.MAX_SAFE_INTEGER],
    ['9007199254740993', undefined],
    ['-1', undefined],
    ['', undefined],
    ['1.5', undefined],
    ['0x10', undefined],
    [undefined, undefined],
  ])('parses "%s" as %s', (text, value) => expect(uint(text)).toBe(value))
})

describe('numberList', () => {
  it.each([
    ['0-3,8', [0, 1, 2, 3, 8]],
    ['', []],
    [undefined, []],
    ['x,2', [2]],
  ])('expands "%s" to a list of numbers', (text, numbers) =>
    expect(numberList(text)).toEqual(numbers),
  )

  it('expands a huge range to at most 65,536 numbers', () =>
    expect(numberList('0-999999999')).toHaveLength(65_536))
})

describe('sizeBytes', () => {
  it.each([
    ['733988 kB', 733_988 * 1024],
    ['48K', 49_152],
    ['2M', 2 ** 21],
    ['12', 12],
    ['12 X', undefined],
    [undefined, undefined],
  ])('parses "%s" as %s bytes', (text, value) => expect(sizeBytes(text)).toBe(value))
})

it('assignments() strips the quotes from the values in os-release', () => {
  const values = parseKeyValueLines('ID=debian\nPRETTY_NAME="Debian \\"12\\""\n# comment\nEMPTY=\n')
  expect(Object.fromEntries(values)).toEqual({
    ID: 'debian',
    PRETTY_NAME: 'Debian "12"',
    EMPTY: '',
  })
})

it('printable() drops padding and control characters', () => {
  expect(printableAscii(Buffer.from('S64GNE0R \0\x01\n'))).toBe('S64GNE0R')
  expect(printableAscii(Buffer.from([0, 0]))).toBeUndefined()
})

it('compact() drops undefined values and keeps all others', () => {
  expect(compact({ a: undefined, b: 0, c: '', d: false })).toStrictEqual({ b: 0, c: '', d: false })
})

it('pciAddressOf() returns the last PCI address in a sysfs path, even with a five-digit PCI domain', () => {
  expect(pciAddressOf('/sys/devices/pci0000:80/0000:80:01.0/0000:82:00.0/net/eth0')).toBe(
    '0000:82:00.0',
  )
  expect(pciAddressOf('/sys/devices/pci10000:e0/10000:e1:00.0/nvme/nvme0')).toBe('10000:e1:00.0')
  expect(pciAddressOf('/sys/devices/virtual/net/lo')).toBeUndefined()
})

describe('parseVolumeGroupName', () => {
  it.each([
    ['vg0-root', 'vg0'],
    ['keel--nvme-thin_tdata', 'keel-nvme'],
    ['ceph--1f--2e-osd--block--7', 'ceph-1f-2e'],
    ['plain', 'plain'],
  ])('maps the device-mapper name %s to the volume group %s', (name, group) =>
    expect(parseVolumeGroupName(name)).toBe(group),
  )
})

describe('parsing SCSI vital product data (VPD)', () => {
  it('yields nothing if the page is wrong, too short or absent', () => {
    for (const page of [undefined, Buffer.alloc(3), Buffer.alloc(700)]) {
      expect(vpdSerial(page)).toBeUndefined()
      expect(vpdAta(page)).toBeUndefined()
      expect(vpdRpm(page)).toBeUndefined()
    }
  })
  it.each([
    [1, 0],
    [7200, 7200],
    [0, undefined],
    [0xffff, undefined],
  ])('reads the rotation rate field %d as %s rpm', (rate, rpm) => {
    const page = Buffer.from([0, 0xb1, 0, 60, rate >> 8, rate & 0xff])
    expect(vpdRpm(page)).toBe(rpm)
  })
})

/**
 * Parses the memory structures of the SMBIOS table (DMTF DSP0134, types 16 and 17). The kernel
 * lists DIMMs nowhere else, and dmidecode would cost a process per read. Firmware is not trusted:
 * every access is checked against the structure's length.
 */
import type { Dimm } from '@keelson/shared/model'
import { compact, printableAscii } from '../sysfs/index.ts'

/** What the table says about memory. */
export interface MemoryTable {
  readonly slots: number
  readonly errorCorrection?: string
  readonly dimms: readonly Dimm[]
  readonly emptySlots: readonly string[]
}

interface Structure {
  readonly type: number
  readonly body: Buffer
  readonly strings: readonly string[]
}

const MEMORY_ARRAY = 16
const MEMORY_DEVICE = 17
const MANAGEMENT_CONTROLLER = 38
const END_OF_TABLE = 127
const USE_SYSTEM_MEMORY = 3
/** Arrays of video, flash, non-volatile and cache memory. */
const OTHER_USES: readonly number[] = [4, 5, 6, 7]
/** Offset of the string in a memory device. */
const ASSET_TAG = 0x19

/** Reads the table; undefined if it has no memory device of the system's own memory. */
export function parseMemoryTable(table: Buffer): MemoryTable | undefined {
  const structures = parseStructures(table)
  const arrays = structures.filter(({ type }) => type === MEMORY_ARRAY)

  // What is known to be of another array is left out; some firmware names arrays it does not have.
  const isOther = (device: Structure) => {
    const own = arrays.filter(({ body }) => body.readUInt16LE(2) === device.body.readUInt16LE(4))
    return own.length > 0 && own.every(({ body }) => OTHER_USES.includes(body[5] ?? 0))
  }

  const devices = structures.filter(
    (each) => each.type === MEMORY_DEVICE && each.body.length >= 0x15 && !isOther(each),
  )
  if (devices.length === 0) return undefined

  const present = devices.filter((device) => device.body.readUInt16LE(0x0c) !== 0)
  const empty = devices.filter((device) => device.body.readUInt16LE(0x0c) === 0)
  const correction = arrays.find(({ body }) => body[5] === USE_SYSTEM_MEMORY)?.body[6]
  return compact({
    slots: devices.length,
    errorCorrection: correction === undefined ? undefined : ERROR_CORRECTIONS[correction],
    dimms: present.map(readDimm),
    emptySlots: empty.map((device, index) => locatorOf(device, index)),
  })
}

/** Whether the firmware reports an IPMI BMC. */
export function hasManagementController(table: Buffer): boolean {
  return parseStructures(table).some(({ type }) => type === MANAGEMENT_CONTROLLER)
}

/** The table with no more than the functions here read: no serial numbers of other parts. */
export function memoryStructures(table: Buffer): Buffer {
  const read = [MEMORY_ARRAY, MEMORY_DEVICE, MANAGEMENT_CONTROLLER]
  const kept = parseStructures(table).filter(({ type }) => read.includes(type))
  return Buffer.concat([
    ...kept.flatMap(({ body, strings, type }) => {
      const tag = type === MEMORY_DEVICE ? (body[ASSET_TAG] ?? 0) : 0
      const shown = strings.map((text, index) => (index === tag - 1 ? '-' : text))
      return [body, Buffer.from(`${shown.join('\0')}\0\0`, 'latin1')]
    }),
    Buffer.from([END_OF_TABLE, 4, 0, 0, 0, 0]),
  ])
}

function parseStructures(table: Buffer): readonly Structure[] {
  const structures: Structure[] = []
  for (let at = 0; at + 4 <= table.length;) {
    const type = table.readUInt8(at)
    const length = table.readUInt8(at + 1)
    if (type === END_OF_TABLE || length < 4 || at + length > table.length) break

    const body = table.subarray(at, at + length)

    // The strings follow, each ended by a zero; one more zero ends them.
    let end = at + length
    while (end + 1 < table.length && (table[end] !== 0 || table[end + 1] !== 0)) end++
    const strings = table
      .subarray(at + length, end)
      .toString('latin1')
      .split('\0')

    structures.push({ type, body, strings })
    at = end + 2
  }

  return structures
}

function stringAt({ body, strings }: Structure, offset: number): string | undefined {
  const index = offset < body.length ? body.readUInt8(offset) : 0
  const text = index === 0 ? undefined : printableAscii(strings[index - 1])
  return text === undefined || NO_TEXT.test(text) ? undefined : text
}

const NO_TEXT =
  /^(not specified|not provided|unknown|none|no dimm|no module installed|n\/a|0+|f+)$/i

function wordAt({ body }: Structure, offset: number): number | undefined {
  return offset + 2 <= body.length ? body.readUInt16LE(offset) : undefined
}

function longAt({ body }: Structure, offset: number): number | undefined {
  return offset + 4 <= body.length ? body.readUInt32LE(offset) : undefined
}

function locatorOf(device: Structure, index: number): string {
  return stringAt(device, 0x10) ?? `slot ${index}`
}

function readDimm(device: Structure, index: number): Dimm {
  const totalBits = wordAt(device, 0x08)
  const dataBits = wordAt(device, 0x0a)
  const widthsKnown = known(totalBits) !== undefined && known(dataBits) !== undefined
  const rank = (device.body[0x1b] ?? 0) & 0x0f
  const sizeBytes = dimmBytes(device)
  return compact({
    locator: locatorOf(device, index),
    bank: stringAt(device, 0x11),
    sizeBytes,
    type: MEMORY_TYPES[device.body[0x12] ?? 0],
    formFactor: FORM_FACTORS[device.body[0x0e] ?? 0],
    ecc: widthsKnown ? (totalBits ?? 0) > (dataBits ?? 0) : undefined,
    speedMts: speed(device, 0x15, 0x54),
    configuredMts: speed(device, 0x20, 0x58),
    manufacturer: stringAt(device, 0x17),
    partNumber: stringAt(device, 0x1a),
    serial: stringAt(device, 0x18),
    rank: rank === 0 ? undefined : rank,
    persistentBytes: persistentBytes(device, sizeBytes),
  })
}

/** NVDIMM-N, -F and -P, and Intel's persistent memory. */
const PERSISTENT: readonly (number | undefined)[] = [4, 5, 6, 7]
const LOGICAL_NON_VOLATILE = 0x1f

/**
 * The part of a module that outlasts a power cut, as it is set up: Intel's modules can be plain
 * memory too. Undefined for a module that has none.
 */
function persistentBytes(device: Structure, sizeBytes: number | undefined): number | undefined {
  const told = bytesAt(device, 0x34)
  if (told) return Math.min(told, sizeBytes ?? told)

  const { body } = device
  const canKeep = PERSISTENT.includes(body[0x28]) || body[0x12] === LOGICAL_NON_VOLATILE
  if (!canKeep || sizeBytes === undefined) return undefined

  const kept = sizeBytes - (bytesAt(device, 0x3c) ?? 0)
  return kept > 0 ? kept : undefined
}

/** A size of eight bytes; all ones mean unknown. */
function bytesAt({ body }: Structure, offset: number): number | undefined {
  const size = offset + 8 <= body.length ? Number(body.readBigUInt64LE(offset)) : undefined
  return size !== undefined && size <= Number.MAX_SAFE_INTEGER ? size : undefined
}

/** 0 and 0xFFFF mean unknown in most words. */
function known(value: number | undefined): number | undefined {
  return value === 0 || value === 0xffff ? undefined : value
}

function dimmBytes(device: Structure): number | undefined {
  const size = wordAt(device, 0x0c) ?? 0xffff
  if (size === 0xffff) return undefined

  if (size === 0x7fff) {
    const mebibytes = longAt(device, 0x1c)
    return mebibytes === undefined ? undefined : (mebibytes & 0x7fffffff) * 2 ** 20
  }

  return (size & 0x7fff) * (size & 0x8000 ? 2 ** 10 : 2 ** 20)
}

/** A speed whose word is 0xFFFF stands in a field of its own since SMBIOS 3.3. */
function speed(device: Structure, offset: number, extended: number): number | undefined {
  const value = wordAt(device, offset)
  if (value !== 0xffff) return known(value)

  const long = longAt(device, extended)
  return long === undefined || long === 0 ? undefined : long & 0x7fffffff
}

const ERROR_CORRECTIONS: Readonly<Record<number, string>> = {
  3: 'None',
  4: 'Parity',
  5: 'Single-bit ECC',
  6: 'Multi-bit ECC',
  7: 'CRC',
}

const FORM_FACTORS: Readonly<Record<number, string>> = {
  3: 'SIMM',
  5: 'Chip',
  6: 'DIP',
  9: 'DIMM',
  11: 'Row of chips',
  12: 'RIMM',
  13: 'SODIMM',
  15: 'FB-DIMM',
  16: 'Die',
  17: 'CAMM',
}

const MEMORY_TYPES: Readonly<Record<number, string>> = {
  3: 'DRAM',
  7: 'RAM',
  15: 'SDRAM',
  18: 'DDR',
  19: 'DDR2',
  20: 'DDR2 FB-DIMM',
  24: 'DDR3',
  26: 'DDR4',
  27: 'LPDDR',
  28: 'LPDDR2',
  29: 'LPDDR3',
  30: 'LPDDR4',
  31: 'Logical non-volatile device',
  32: 'HBM',
  33: 'HBM2',
  34: 'DDR5',
  35: 'LPDDR5',
  36: 'HBM3',
}

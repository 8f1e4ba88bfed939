/** Measures a message in the protobuf wire format without decoding it. */
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import type { Meter } from './meter.ts'
import type { FieldRule, Limit, MessageRules } from './rules.ts'

interface Scan {
  readonly bytes: Buffer
  readonly reader: BinaryReader
  readonly meter: Meter
  /** The entries so far of the current Struct or field mask. */
  entries: number
}

/** A message that protobuf itself defines, with the content of its fields by number. */
interface Builtin {
  readonly isList: boolean
  readonly fields: Record<number, Builtin | 'key' | 'text'>
}

const MAP_ENTRY: Builtin = { isList: false, fields: { 1: 'key', 2: 'text' } }
const FIELD_MASK: Builtin = { isList: true, fields: { 1: 'text' } }
const VALUE: Builtin = { isList: false, fields: { 3: 'text' } }
const STRUCT_ENTRY: Builtin = { isList: false, fields: { 1: 'key', 2: VALUE } }
const STRUCT: Builtin = { isList: true, fields: { 1: STRUCT_ENTRY } }
VALUE.fields[5] = STRUCT
VALUE.fields[6] = { isList: true, fields: { 1: VALUE } }

/** Reports sizes to the meter. Throws if the bytes are not a protobuf message. */
export function scanProtobuf(rules: MessageRules, bytes: Buffer, meter: Meter): void {
  scanMessage({ bytes, meter, reader: new BinaryReader(bytes), entries: 0 }, rules, bytes.length)
}

function scanMessage(scan: Scan, rules: MessageRules, end: number): void {
  const { meter, reader } = scan
  meter.checkDepth(meter.path.length)

  // By field number, because the entries of a list need not be adjacent.
  const counts: number[] = []

  while (reader.pos < end) {
    const start = reader.pos
    const tag = reader.uint32()
    const valueEnd = enterValue(reader, tag, end)
    const number = tag >>> 3
    const rule = rules.byNumber[number]

    meter.countValue()
    if (rule) counts[number] = scanField(scan, rule, counts[number] ?? 0, start, valueEnd)
    else meter.countStray()

    reader.pos = valueEnd
  }
}

/** Scans one occurrence of a field that has `index` entries so far, and returns the new number. */
function scanField(scan: Scan, rule: FieldRule, index: number, start: number, end: number): number {
  const { meter, reader } = scan
  let count = index + 1
  meter.path.push(rule.name)

  if (rule.container === 'single') {
    if (index > 0) meter.countStray()

    scanValue(scan, rule, end)
  } else if (rule.container === 'map') {
    meter.check(rule.items, count)
    scanBuiltin(scan, rule, MAP_ENTRY, end, 0)
  } else {
    // Packed numbers take at least a byte each, and the API's enums exactly one.
    if (rule.type === 'scalar') count = index + Math.max(1, end - reader.pos)

    meter.check(rule.items, count)

    meter.path.push(index)
    scanValue(scan, rule, end)
    meter.path.pop()
    meter.endEntry(index, start, end)
  }

  meter.path.pop()
  return count
}

function scanValue(scan: Scan, rule: FieldRule, end: number): void {
  const { bytes, meter, reader } = scan
  const { length, message, type } = rule

  if (message) {
    scanMessage(scan, message, end)
  } else if (type === 'string') {
    checkString(scan, length, end)

    if (meter.isAtName() && end - reader.pos <= length.max) {
      meter.name = bytes.toString('utf8', reader.pos, end)
    }
  } else if (type === 'bytes') {
    meter.check(length, end - reader.pos)
  } else if (type !== 'scalar') {
    scan.entries = 0
    scanBuiltin(scan, rule, type === 'struct' ? STRUCT : FIELD_MASK, end, 0)
  }
}

function scanBuiltin(scan: Scan, rule: FieldRule, type: Builtin, end: number, depth: number): void {
  const { meter, reader } = scan
  meter.checkDepth(depth)

  for (let index = 0; reader.pos < end; index++) {
    const tag = reader.uint32()
    const valueEnd = enterValue(reader, tag, end)

    if (type.isList) {
      meter.countValue()
      meter.check(rule.items, ++scan.entries)
    } else if (index >= (type === VALUE ? 1 : 2)) {
      meter.countStray()
    }

    const content = type.fields[tag >>> 3]
    if (content === 'key') checkString(scan, rule.keyLength, valueEnd)
    else if (content === 'text') checkString(scan, rule.length, valueEnd)
    else if (content) scanBuiltin(scan, rule, content, valueEnd, depth + Number(type.isList))

    reader.pos = valueEnd
  }
}

function checkString({ bytes, meter, reader }: Scan, limit: Limit, end: number): void {
  // A string has no more characters than bytes, so most need no decoding.
  if (end - reader.pos > limit.max) {
    meter.check(limit, bytes.toString('utf8', reader.pos, end).length)
  }
}

/** Moves to the content of a length-delimited value, or past any other. Returns where it ends. */
function enterValue(reader: BinaryReader, tag: number, messageEnd: number): number {
  const wireType = tag & 7
  // The generated decoder tolerates these and overruns, and would then read unchecked fields.
  if (tag >>> 3 === 0 || wireType === WireType.StartGroup || wireType === WireType.EndGroup) {
    throw new RangeError(`invalid tag ${tag}`)
  }

  let length = 0
  if (wireType === WireType.LengthDelimited) length = reader.uint32()
  else if (wireType === WireType.Varint) reader.uint32()
  else reader.skip(wireType)

  const end = reader.pos + length
  if (end > messageEnd) throw new RangeError('a field extends past the end of its message')
  return end
}

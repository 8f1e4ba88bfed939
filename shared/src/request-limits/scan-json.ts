/** Measures a message in proto3 JSON without parsing it. */
import { advance, type Cursor, skipToken, tokenFrom } from './json-cursor.ts'
import type { Meter } from './meter.ts'
import { DEFAULT_LENGTH, type FieldRule, type Limit, type MessageRules } from './rules.ts'

interface Scan extends Cursor {
  readonly meter: Meter
  /** The values so far of the current Struct. */
  entries: number
}

const FIELD_NAME: Limit = { max: DEFAULT_LENGTH, unit: 'characters per field name' }
const BARE_VALUE: Limit = { max: DEFAULT_LENGTH, unit: 'characters outside an object' }

/** Reports sizes to the meter. It may throw a SyntaxError for invalid JSON. */
export function scanJson(rules: MessageRules, text: string, meter: Meter): void {
  const scan: Scan = { meter, text, at: 0, entries: 0 }
  if (!advance(scan)) return

  if (enter(scan, '{')) scanMessage(scan, rules)
  else if (text[scan.at] === '"') checkToken(scan, BARE_VALUE)
  else skipStray(scan, 0)
}

function scanMessage(scan: Scan, rules: MessageRules): void {
  const { meter } = scan
  meter.checkDepth(meter.path.length)

  for (let count = 1; advance(scan); count++) {
    const start = scan.at
    skipToken(scan)

    const key = tokenFrom(scan, start)
    meter.check(FIELD_NAME, key.length)
    if (!advance(scan)) return

    meter.countValue()
    if (count > rules.fieldCount) meter.countStray()

    const rule = rules.byName.get(key)
    if (rule) scanField(scan, rule)
    else skipStray(scan, 0)
  }
}

function scanField(scan: Scan, rule: FieldRule): void {
  const { meter } = scan
  meter.path.push(rule.name)

  if (rule.container === 'list' && enter(scan, '[')) {
    for (let index = 0; advance(scan); index++) {
      meter.countValue()
      meter.check(rule.items, index + 1)

      const start = scan.at
      meter.path.push(index)
      scanValue(scan, rule)
      meter.path.pop()
      meter.endEntry(index, start, scan.at)
    }
  } else if (rule.container === 'map' && enter(scan, '{')) {
    for (let count = 1; advance(scan); count++) {
      meter.countValue()
      meter.check(rule.items, count)

      checkToken(scan, rule.keyLength)
      if (advance(scan)) scanValue(scan, rule)
    }
  } else {
    scanValue(scan, rule)
  }

  meter.path.pop()
}

function scanValue(scan: Scan, rule: FieldRule): void {
  const first = scan.text[scan.at]

  if (rule.type === 'struct' && first !== '"') {
    scan.entries = 0
    scanStruct(scan, rule, 0)
  } else if (rule.type === 'struct') {
    checkToken(scan, BARE_VALUE)
  } else if (rule.message && enter(scan, '{')) {
    scanMessage(scan, rule.message)
  } else if (first === '{' || first === '[') {
    skipStray(scan, 0)
  } else {
    scanToken(scan, rule)
  }
}

function scanToken(scan: Scan, { items, length, type }: FieldRule): void {
  const { at: start, meter } = scan

  if (type === 'bytes') {
    skipToken(scan)
    meter.check(length, Buffer.byteLength(tokenFrom(scan, start), 'base64'))
  } else if (type === 'mask') {
    skipToken(scan)
    const paths = tokenFrom(scan, start).split(',', items.max + 1)
    meter.check(items, paths.length)
    for (const path of paths) meter.check(length, path.length)
  } else {
    checkToken(scan, length)

    if (meter.isAtName() && scan.at - start <= length.max) {
      meter.name = tokenFrom(scan, start)
    }
  }
}

function scanStruct(scan: Scan, rule: FieldRule, depth: number): void {
  const { meter } = scan
  meter.checkDepth(depth)

  const isObject = enter(scan, '{')
  if (!isObject && !enter(scan, '[')) {
    checkToken(scan, rule.length)
    return
  }

  while (advance(scan)) {
    meter.countValue()
    meter.check(rule.items, ++scan.entries)

    if (isObject) checkToken(scan, rule.keyLength)
    if (advance(scan)) scanStruct(scan, rule, depth + 1)
  }
}

/** Skips an unknown or mistyped value. If it is small, validation explains it after parsing. */
function skipStray(scan: Scan, depth: number): void {
  scan.meter.countStray()
  scan.meter.checkDepth(depth)

  if (enter(scan, '{') || enter(scan, '[')) {
    while (advance(scan)) skipStray(scan, depth + 1)
  } else {
    skipToken(scan)
  }
}

function checkToken(scan: Scan, limit: Limit): void {
  const start = scan.at
  skipToken(scan)

  // Quotes and escapes only add length, so most tokens need no decoding.
  if (scan.at - start > limit.max) scan.meter.check(limit, tokenFrom(scan, start).length)
}

function enter(scan: Scan, bracket: '[' | '{'): boolean {
  if (scan.text[scan.at] !== bracket) return false

  scan.at++
  return true
}

/** Scans a message in either encoding, and reports the limits that it exceeds. */
import type { DescMessage } from '../fields/index.ts'
import { type BatchItem, type Excess, Meter, SCAN_ABANDONED } from './meter.ts'
import { type Limit, rulesOf } from './rules.ts'
import { scanJson } from './scan-json.ts'
import { scanProtobuf } from './scan-protobuf.ts'

/** What a message exceeds. */
export interface Oversize {
  /** In order of occurrence. If the scan ended early, the last has an infinite size. */
  readonly excesses: ReadonlyMap<Limit, Readonly<Excess>>
  /** The message's own `name` field; empty if it has none. */
  readonly name: string
  /** All items of a batch that would be within its limits without some of them. */
  readonly items: readonly BatchItem[] | undefined
}

/**
 * Measures protobuf bytes or JSON text; undefined if it is within all limits. Throws for malformed
 * protobuf. Malformed JSON is left to the parser, which stops at or before the same position.
 */
export function measureRequest(type: DescMessage, encoded: Buffer | string): Oversize | undefined {
  const meter = new Meter()
  try {
    if (typeof encoded === 'string') scanJson(rulesOf(type), encoded, meter)
    else scanProtobuf(rulesOf(type), encoded, meter)
  } catch (error) {
    if (error !== SCAN_ABANDONED && !(error instanceof SyntaxError)) throw error

    meter.items = undefined
  }

  const { excesses, items, name } = meter
  return excesses.size > 0 ? { excesses, items, name } : undefined
}

/** The encoded batch without its oversized items. */
export function withoutOversizedItems<T extends Buffer | string>(
  encoded: T,
  items: readonly BatchItem[],
): T {
  const kept = items.filter(({ problem }) => problem === undefined)

  if (typeof encoded === 'string') {
    const list = kept.map(({ end, start }) => encoded.slice(start, end)).join(',')
    return `${encoded.slice(0, items[0]!.start)}${list}${encoded.slice(items.at(-1)!.end)}` as T
  }

  return Buffer.concat(kept.map(({ end, start }) => (encoded as Buffer).subarray(start, end))) as T
}

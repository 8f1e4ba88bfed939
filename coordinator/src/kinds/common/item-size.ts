/**
 * Computes the protobuf size of entries in a node's desired state, whose specs are
 * `google.protobuf.Struct`.
 */
import type { DesiredItem } from '@keelson/shared/model'

/** Generous averages for the rest of a desired state. */
export const STORAGE_ITEM_BYTES = { replica: 500, snapshot: 200 } as const

const sizes = new WeakMap<DesiredItem, number>()

/** Encoded size of an item, with its framing. */
export function itemBytes(item: DesiredItem): number {
  let bytes = sizes.get(item)
  if (bytes === undefined) {
    bytes = framed(valueBytes(item.kind) + valueBytes(item.uid) + 2 + valueBytes(item.spec))
    sizes.set(item, bytes)
  }

  return bytes
}

/** Encoded size of several items. */
export function itemsBytes(items: readonly DesiredItem[]): number {
  return items.reduce((sum, item) => sum + itemBytes(item), 0)
}

function valueBytes(value: unknown): number {
  if (typeof value === 'string') return framed(Buffer.byteLength(value))
  if (typeof value === 'number') return 9
  if (typeof value !== 'object' || value === null) return 2

  let bytes = 0
  if (Array.isArray(value)) {
    for (const member of value) bytes += framed(valueBytes(member))
  } else {
    for (const [key, member] of Object.entries(value)) {
      if (member !== undefined) bytes += framed(framed(key.length) + framed(valueBytes(member)))
    }
  }

  return framed(bytes)
}

/** With a tag and a length. */
function framed(bytes: number): number {
  return bytes + (bytes < 2 ** 7 ? 2 : bytes < 2 ** 14 ? 3 : 5)
}

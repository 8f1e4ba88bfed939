/** A fixed-size bitmap of block numbers, with iteration over runs of set or clear bits. */

/** Ranges exclude their end. */
export interface Bitmap {
  has(index: number): boolean
  add(start: number, end: number): void
  /** The maximal runs of bits that equal `value` (default: set), in order. */
  runs(value?: boolean, start?: number, end?: number): Generator<readonly [number, number]>
}

/**
 * Creates a bitmap of `length` clear bits. Attempts to set bits beyond that are ignored. `add` sets
 * the bits in [start, end). `runs` yields the [start, end) of each stretch of bits that equal
 * `value`: the bits 01101 have the set runs [1, 3) and [4, 5).
 */
export function createBitmap(length: number): Bitmap {
  const bytes = new Uint8Array(Math.ceil(length / 8))
  // Indexes can exceed 32 bits, so they are divided rather than shifted.
  const has = (index: number): boolean =>
    ((bytes[Math.floor(index / 8)] ?? 0) & (1 << (index % 8))) !== 0

  function set(index: number): void {
    bytes[Math.floor(index / 8)]! |= 1 << (index % 8)
  }

  /** The index of the first bit in [start, end) that equals `value`, or `end` if there is none. */
  function findNext(value: boolean, start: number, end: number): number {
    const nonMatchingByte = value ? 0 : 0xff
    let index = start
    while (index < end && has(index) !== value) {
      const canSkipByte = index % 8 === 0 && bytes[index / 8] === nonMatchingByte
      index += canSkipByte ? 8 : 1
    }

    return Math.min(index, end)
  }

  return {
    has,
    add(start, end) {
      let first = start
      let after = Math.min(end, length)

      // Set single bits at both ends until the range is byte-aligned, then fill whole bytes.
      while (first < after && first % 8 !== 0) set(first++)
      while (first < after && after % 8 !== 0) set(--after)
      if (first < after) bytes.fill(0xff, first / 8, after / 8)
    },
    *runs(value = true, start = 0, end = length) {
      for (let first = findNext(value, start, end); first < end;) {
        const after = findNext(!value, first, end)
        yield [first, after]
        first = findNext(value, after, end)
      }
    },
  }
}

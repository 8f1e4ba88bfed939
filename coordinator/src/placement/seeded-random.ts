/** A seeded pseudorandom number generator, which keeps placement deterministic. */

/** A source of pseudorandom numbers. */
export interface SeededRandom {
  /** A whole number below `limit`. */
  below(limit: number): number
  /** Uniform in [0, 1). */
  next(): number
}

/**
 * Creates a deterministic generator of numbers in [0, 1). Each call advances a 32-bit counter by
 * the golden ratio constant, and scrambles it with the finalizer of MurmurHash3.
 */
export function createSeededRandom(seed: number): SeededRandom {
  let counter = seed >>> 0

  const next = () => {
    counter = (counter + 0x9e3779b9) >>> 0
    let mixed = Math.imul(counter ^ (counter >>> 16), 0x85ebca6b)
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
    return ((mixed ^ (mixed >>> 16)) >>> 0) / 2 ** 32
  }

  return { next, below: (limit) => Math.floor(next() * limit) }
}

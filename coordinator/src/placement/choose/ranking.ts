/**
 * Yields placement candidates cheapest first, without a full sort. They are grouped in blocks that
 * track their minimum cost, so the first few, which usually suffice, take one look at each block. A
 * block whose minimum rises is rescanned only when it might be next.
 */

/** The costs of all rows, and their order by cost. */
export interface Ranking {
  /** Cost by row; Infinity for ineligible rows. Callers must not write to it. */
  readonly costs: Float64Array
  set(row: number, cost: number): void
  /** Sets every row. */
  fill(costOf: (row: number) => number): void
  /** Sets the cost of each of `rows` to the sum of its values in `terms`. */
  setSums(terms: readonly Float64Array[], rows: Int32Array): void
  /** Restarts the iteration. The seed breaks ties between rows of equal cost. */
  begin(seed: number): void
  /** The row at this rank, where 0 is the cheapest; -1 after the last eligible row. */
  at(rank: number): number
}

const BLOCK_SIZE = 64

/**
 * Creates a ranking that lists `count` rows (node indexes) cheapest first, without a full sort.
 * Rows are split into blocks that track their minimum cost, and `at` merges the blocks lazily. All
 * rows start with an infinite cost, which makes them ineligible.
 */
export function createRanking(count: number): Ranking {
  const blockCount = Math.ceil(count / BLOCK_SIZE)
  const costs = new Float64Array(blockCount * BLOCK_SIZE).fill(Infinity)
  const minCosts = new Float64Array(blockCount).fill(Infinity)

  /** 1 for each block whose true minimum may have risen above `minCosts`. */
  const stale = new Uint8Array(blockCount)

  /** The cost of the next row that each block yields, and its offset within the block. */
  const nextCosts = new Float64Array(blockCount)
  const nextOffsets = new Int32Array(blockCount)

  /** The rows yielded since `begin`, cheapest first. */
  const order: number[] = []

  // Where scans start, among the blocks and within each block. The seed sets both, to break ties.
  let firstBlock = 0
  let rotation = 0

  function minCostOf(block: number): number {
    let smallest = Infinity
    for (let row = block * BLOCK_SIZE, end = row + BLOCK_SIZE; row < end; row++) {
      if (costs[row]! < smallest) smallest = costs[row]!
    }

    return smallest
  }

  /** The row at an offset in a block. Offsets are rotated by the seed, which breaks ties. */
  function rowAt(block: number, offset: number): number {
    return block * BLOCK_SIZE + ((offset + rotation) % BLOCK_SIZE)
  }

  /**
   * The offset of the first cheapest row in a block that has yielded no row yet. For such a block,
   * `nextCosts` holds its minimum cost.
   */
  function firstCheapestOffset(block: number): number {
    let offset = 0
    while (costs[rowAt(block, offset)] !== nextCosts[block]) offset++
    return offset
  }

  /**
   * Moves a block's cursor (`nextCosts`, `nextOffsets`) past the row at `yieldedOffset`: to a later
   * row of equal cost if there is one, or else to the row with the next higher cost. An exhausted
   * block gets an infinite cost.
   */
  function advance(block: number, yieldedOffset: number): void {
    const yieldedCost = nextCosts[block]!
    let higherCost = Infinity
    let higherOffset = -1
    for (let offset = 0; offset < BLOCK_SIZE; offset++) {
      const rowCost = costs[rowAt(block, offset)]!
      if (rowCost === yieldedCost && offset > yieldedOffset) {
        nextOffsets[block] = offset
        return
      }

      if (rowCost > yieldedCost && rowCost < higherCost) {
        higherCost = rowCost
        higherOffset = offset
      }
    }

    nextCosts[block] = higherCost
    nextOffsets[block] = higherOffset
  }

  /**
   * The block of candidates whose next entry is cheapest; -1 if all blocks are exhausted. The scan
   * starts at `firstBlock` and wraps around, which breaks ties.
   */
  function cheapestBlock(): number {
    let cheapest = -1
    let lowestCost = Infinity
    for (let scanned = 0, block = firstBlock; scanned < blockCount; scanned++, block++) {
      if (block === blockCount) block = 0

      const mightWin = nextCosts[block]! < lowestCost
      if (!mightWin) continue

      // A stale minimum can only be too low, so it is recomputed only when the block might win.
      if (stale[block] === 1) {
        stale[block] = 0
        minCosts[block] = minCostOf(block)
        nextCosts[block] = minCosts[block]!
      }

      if (nextCosts[block]! < lowestCost) {
        lowestCost = nextCosts[block]!
        cheapest = block
      }
    }

    return cheapest
  }

  /**
   * Sets a row's cost, and maintains the cached minimum of its block. If the row's old cost was
   * that minimum, the block is marked stale, to be rescanned when needed.
   */
  function set(row: number, cost: number): void {
    const block = (row / BLOCK_SIZE) | 0
    if (cost < minCosts[block]!) minCosts[block] = cost
    else if (costs[row] === minCosts[block]) stale[block] = 1

    costs[row] = cost
  }

  return {
    costs,
    set,
    fill(costOf) {
      minCosts.fill(Infinity)
      for (let row = 0; row < count; row++) set(row, costOf(row))
    },
    setSums(terms, rows) {
      for (let i = 0; i < rows.length; i++) {
        const row = rows[i]!
        let sum = 0
        for (let term = 0; term < terms.length; term++) sum += terms[term]![row]!
        set(row, sum)
      }
    },
    begin(seed) {
      nextCosts.set(minCosts)
      nextOffsets.fill(-1)
      order.length = 0
      rotation = seed % BLOCK_SIZE
      firstBlock = blockCount > 0 ? Math.floor(seed / BLOCK_SIZE) % blockCount : 0
    },
    at(rank) {
      while (order.length <= rank) {
        const block = cheapestBlock()
        if (block < 0) return -1

        // A negative offset means that the block has yielded no row yet.
        const offset = nextOffsets[block]! < 0 ? firstCheapestOffset(block) : nextOffsets[block]!
        order.push(rowAt(block, offset))
        advance(block, offset)
      }

      return order[rank]!
    },
  }
}

/**
 * Caches the results of placement filters as masks, which give the first rule that each node or
 * pool fails. Nodes and pools rarely change and requests repeat, so only the changed rows are
 * evaluated again.
 */

/** A placement filter for a node or pool row. Placement reports show its name. */
export interface Rule {
  readonly name: string
  /** Null if the row passes; otherwise the reason, with the relevant figures. */
  readonly check: (row: number) => string | null
}

/** The result of evaluating a list of rules on every row. */
export interface Mask {
  /** 1 for every row that passes all rules. Never modified after the mask is returned. */
  readonly open: Uint8Array
  /** For each row, the 1-based index of the first rule that it fails; 0 if it passes all. */
  readonly failed: Uint8Array
}

/** A log of the rows that changed. Positions count from 0. */
export interface RowChanges {
  readonly position: number
  note(row: number): void
  /** The rows logged since a position; undefined if the log no longer reaches back that far. */
  since(position: number): readonly number[] | undefined
}

/** Masks by key. */
export interface MaskCache {
  /** The mask of the rules. `key` must cover all their inputs except the rows' own records. */
  get(key: string, rules: readonly Rule[]): Mask
}

/**
 * Evaluates the rules on every row (node or pool). In the result, `open` is 1 for rows that pass
 * all rules, and `failed` is the 1-based number of the first failed rule, or 0.
 */
export function computeMask(rules: readonly Rule[], rowCount: number): Mask {
  const failed = new Uint8Array(rowCount)
  const open = new Uint8Array(rowCount)
  for (let row = 0; row < rowCount; row++) {
    failed[row] = firstFailedRule(rules, row)
    open[row] = failed[row] === 0 ? 1 : 0
  }

  return { open, failed }
}

/** The 1-based number of the first rule that a row (node or pool) fails; 0 if it passes all. */
function firstFailedRule(rules: readonly Rule[], row: number): number {
  for (let i = 0; i < rules.length; i++) {
    if (rules[i]!.check(row) !== null) return i + 1
  }

  return 0
}

/**
 * Creates a log of the rows (nodes or pools) that changed. A reader remembers `position`, and later
 * asks for the changes since then. Old entries are dropped, and `since` then returns undefined.
 */
export function createRowChanges(): RowChanges {
  const retainedCount = 4096
  let rows: number[] = []
  let droppedCount = 0
  return {
    get position() {
      return droppedCount + rows.length
    },
    note(row) {
      rows.push(row)
      if (rows.length < 2 * retainedCount) return

      // Drop the older half at once, so that the log is rarely copied.
      rows = rows.slice(retainedCount)
      droppedCount += retainedCount
    },
    since: (position) =>
      position < droppedCount ? undefined : rows.slice(position - droppedCount),
  }
}

const MAX_CACHED_MASKS = 64

/**
 * Creates a cache of masks, which record whether each row (node or pool) passes a list of rules. On
 * a hit, only the rows that `changes` has logged since the mask was computed are evaluated again.
 */
export function createMaskCache(rowCount: number, changes: RowChanges): MaskCache {
  const masks = new Map<string, { readonly mask: Mask; readonly position: number }>()
  return {
    get(key, rules) {
      const { position } = changes
      const cached = masks.get(key)
      if (cached?.position === position) return cached.mask

      const changedRows = cached && changes.since(cached.position)
      const mask = changedRows
        ? reevaluateRows(cached.mask, rules, changedRows)
        : computeMask(rules, rowCount)

      // Reinsert the key as the map's newest entry, and evict the oldest entry if the cache is
      // full.
      masks.delete(key)
      masks.set(key, { mask, position })
      if (masks.size > MAX_CACHED_MASKS) masks.delete(masks.keys().next().value!)
      return mask
    },
  }
}

/**
 * Evaluates the rules again for the given rows (nodes or pools), and returns an updated copy of the
 * mask. Returns `mask` itself if no result changed, because the scheduler caches by its identity.
 */
function reevaluateRows(mask: Mask, rules: readonly Rule[], rows: readonly number[]): Mask {
  let updated = mask
  for (const row of rows) {
    const failed = firstFailedRule(rules, row)
    if (failed === updated.failed[row]) continue
    if (updated === mask) updated = { open: mask.open.slice(), failed: mask.failed.slice() }

    updated.failed[row] = failed
    updated.open[row] = failed === 0 ? 1 : 0
  }

  return updated
}

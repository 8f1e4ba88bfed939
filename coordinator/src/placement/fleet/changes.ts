/**
 * Tracks which nodes have changed in the scheduler's capacity model, so that per-node caches can
 * refresh them.
 */

/** Rows whose values changed, for per-node caches. */
export interface NodeChanges {
  /** Changes so far. */
  readonly count: number
  /**
   * Rows that changed after there were so many changes, each once; all rows for -1, and for who is
   * too far behind. They hold until the next call.
   */
  since(count: number): Int32Array
}

/** Changes that are kept. */
const KEPT_CHANGES = 4096

/** Changes of a fleet that nothing has happened to; its owner adds to them. */
export function createNodeChanges(nodeCount: number): NodeChanges & { add(node: number): void } {
  const kept = new Int32Array(KEPT_CHANGES)
  /** Where the last change of each row is kept. */
  const places = new Uint16Array(nodeCount)
  let rows: { readonly all: Int32Array; readonly some: Int32Array } | undefined
  const changes = {
    count: 0,
    since(first: number): Int32Array {
      rows ??= {
        all: new Int32Array(nodeCount).map((_, row) => row),
        some: new Int32Array(nodeCount),
      }

      const { count } = changes
      if (first < 0 || count - first > KEPT_CHANGES) return rows.all

      const { some } = rows
      let length = 0
      for (let change = first; change < count; change++) {
        const place = change % KEPT_CHANGES
        if (places[kept[place]!] === place) some[length++] = kept[place]!
      }

      return some.subarray(0, length)
    },
    add(node: number): void {
      const place = changes.count++ % KEPT_CHANGES
      kept[place] = node
      places[node] = place
    },
  }

  return changes
}

/**
 * Tracks which nodes have changed in the scheduler's capacity model, so that per-node caches can
 * refresh them.
 */

/** Rows whose values changed, for per-node caches. */
export interface NodeChanges {
  /** The number of changes so far. */
  readonly count: number
  /**
   * The distinct rows that changed since the counter was at `count`. Returns all rows for -1, or if
   * the log no longer reaches back that far. The result is valid until the next call.
   */
  since(count: number): Int32Array
}

/** The number of changes that the ring buffer holds. */
const LOG_SIZE = 4096

/**
 * Creates a ring buffer that logs which nodes changed. The fleet calls `add` for each change.
 * `since` returns the distinct node indexes that changed since an earlier value of `count`, or all
 * nodes if the log does not reach back that far.
 */
export function createNodeChanges(nodeCount: number): NodeChanges & { add(node: number): void } {
  const log = new Int32Array(LOG_SIZE)
  /** The slot in the ring buffer of each node's latest change. */
  const latestSlots = new Uint16Array(nodeCount)

  /** Result buffers, allocated on first use and reused by every call of `since`. */
  let buffers: { readonly allNodes: Int32Array; readonly changedNodes: Int32Array } | undefined

  const changes = {
    count: 0,
    since(earlierCount: number): Int32Array {
      buffers ??= {
        allNodes: new Int32Array(nodeCount).map((_, node) => node),
        changedNodes: new Int32Array(nodeCount),
      }

      const { count } = changes
      const isBeforeLog = earlierCount < 0 || count - earlierCount > LOG_SIZE
      if (isBeforeLog) return buffers.allNodes

      const { changedNodes } = buffers
      let length = 0
      for (let change = earlierCount; change < count; change++) {
        const slot = change % LOG_SIZE
        const node = log[slot]!

        // List each node only once, at its latest change.
        if (latestSlots[node] === slot) changedNodes[length++] = node
      }

      return changedNodes.subarray(0, length)
    },
    add(node: number): void {
      const slot = changes.count++ % LOG_SIZE
      log[slot] = node
      latestSlots[node] = slot
    },
  }

  return changes
}

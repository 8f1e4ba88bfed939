/** Tunes V8's garbage collector for a large heap and many connections. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/** How much the heap may grow between two walks over it, within these parts of its size. */
const GROWTH_BYTES = 96 * 2 ** 20
const [LEAST_PERCENT, MOST_PERCENT] = [10, 100]
const LOOK_MS = 10_000

/**
 * V8 traverses the whole state after every 64 MiB of buffers, or every two seconds while nodes
 * connect. If set to count buffers with the heap, it would let the heap grow fourfold.
 */
export function tuneGarbageCollector(): { readonly loaded: () => void } {
  const grow = (percent: number) => setFlagsFromString(`--heap-growing-percent=${percent}`)

  const follow = () => {
    const percent = Math.round((100 * GROWTH_BYTES) / getHeapStatistics().used_heap_size)
    grow(Math.max(LEAST_PERCENT, Math.min(MOST_PERCENT, percent)))
  }

  setFlagsFromString('--external-memory-accounted-in-global-limit')

  // Little of what is loaded is garbage.
  grow(MOST_PERCENT)
  return {
    loaded() {
      follow()
      setInterval(follow, LOOK_MS).unref()
    },
  }
}

/** The collector of garbage, set for a process that keeps a large state and many connections. */
import { setFlagsFromString } from 'node:v8'

/** How much the heap may grow between two walks over it. Little of what is loaded is garbage. */
const GROWTH_PERCENT = { loading: 100, serving: 30 }

/**
 * V8 13 walks the whole state after every 64 MiB of buffers: while hosts dial, every two seconds.
 * Told to count them with the heap, it would let that grow fourfold.
 */
export function tuneCollector(phase: keyof typeof GROWTH_PERCENT): void {
  if (!process.versions.v8.startsWith('13.')) return
  setFlagsFromString('--external-memory-accounted-in-global-limit')
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT[phase]}`)
}

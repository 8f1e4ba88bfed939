/** Wall and CPU time of this process and of the child processes that have exited. */
import { readFileSync } from 'node:fs'

/** Time spent since a start. */
export interface Usage {
  readonly seconds: number
  readonly cpuSeconds: number
}

const TICKS_PER_SECOND = 100

/** Returns a function that reads the time spent since now. */
export function startUsage(): () => Usage {
  const startedAt = performance.now()
  const before = cpuSeconds()
  return () => ({
    seconds: (performance.now() - startedAt) / 1_000,
    cpuSeconds: cpuSeconds() - before,
  })
}

function cpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ')
  // utime, stime, cutime and cstime.
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND
}

/** Preloaded into a program to record event loop stalls in its main and port threads. */
import { appendFileSync } from 'node:fs'
import { PerformanceObserver } from 'node:perf_hooks'
import { isMainThread, workerData } from 'node:worker_threads'

const LOOK_MS = 10
const LEAST_MS = 20

/** Processor time: on a busy machine the clock also counts what others do. */
function usedMs(): number {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1_000
}

function write(file: string, pauseMs: number): void {
  if (pauseMs > LEAST_MS) appendFileSync(file, `${Date.now()} ${pauseMs}\n`)
}

if (isMainThread || workerData?.line) {
  const file = `${process.env.BENCH_PAUSES}${isMainThread ? '' : '.port'}`
  appendFileSync(file, '')
  new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) write(`${file}.garbage`, duration)
  }).observe({ entryTypes: ['gc'] })

  let before = usedMs()
  setInterval(() => {
    write(file, usedMs() - before)
    before = usedMs()
  }, LOOK_MS).unref()
}

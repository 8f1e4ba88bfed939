/** Loaded into a program before its own code: writes down when its thread does not let go. */
import { appendFileSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'

const LOOK_MS = 5
const LEAST_MS = 20

/** Processor time: on a busy machine the clock also counts what others do. */
function usedMs(): number {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1_000
}

if (isMainThread) {
  let before = usedMs()
  setInterval(() => {
    const pauseMs = usedMs() - before
    if (pauseMs > LEAST_MS) appendFileSync(process.env.BENCH_PAUSES!, `${Date.now()} ${pauseMs}\n`)
    before = usedMs()
  }, LOOK_MS).unref()
}

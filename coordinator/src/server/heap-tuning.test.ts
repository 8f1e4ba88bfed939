import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

/** The full collections of a process with a large state, while 1 GiB of buffers pass through it. */
function fullCollections(isTuned: boolean): number {
  const program = `
    import { GCProfiler } from 'node:v8'
    import { tuneGarbageCollector } from '${new URL('heap-tuning.ts', import.meta.url)}'

    const collector = ${isTuned} && tuneGarbageCollector()
    globalThis.state = Array.from({ length: 5e5 }, (_, index) => ({ name: 'volume-' + index }))
    if (collector) collector.loaded()

    const profiler = new GCProfiler()
    profiler.start()
    for (let count = 0; count < 512; count++) {
      Buffer.allocUnsafe(2 ** 21)
      await new Promise(setImmediate)
    }

    console.log(profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length)`

  // With incremental marking, the count would depend on the machine's speed.
  const options = [
    '--max-semi-space-size=16',
    '--no-incremental-marking',
    '--input-type=module',
    '--eval',
    program,
  ]

  return Number(execFileSync(process.execPath, options))
}

test("this Node.js traverses the state far less often with the coordinator's settings", () => {
  expect(fullCollections(true)).toBeLessThan(fullCollections(false) / 2)
}, 120_000)

/** Brings up DRBD resources in batches, because all of them start together after a boot. */
import { type Clock, createKeyedQueue } from '@keelson/shared/runtime'
import { batchCalls } from '../pools/index.ts'
import type { ConfigFiles } from './config-files.ts'
import type { DrbdTools } from './tools.ts'

/**
 * Returns a function that brings up the DRBD resource with a given name. Concurrent calls, as after
 * a boot, are combined into one `drbdadm up a b c`. If that fails, each resource is retried alone.
 */
export function createBringUp(
  clock: Clock,
  tools: DrbdTools,
  files: ConfigFiles,
): (name: string) => Promise<void> {
  // Only one drbdadm runs at a time. Resources keep joining a batch until its turn comes.
  const queue = createKeyedQueue(1)
  const runInTurn = (task: () => Promise<void>) => queue.run('tools', task)

  return batchCalls({
    clock,
    runBatch: (takeBatch) =>
      runInTurn(async () => {
        const names = takeBatch()

        // A single resource uses its own configuration file. Several need a file that includes all.
        const [first = ''] = names
        const path = names.length === 1 ? files.pathOf(first) : await files.writeBatch(names)

        // None of these is in the kernel yet, so `up` saves the comparison that `adjust` makes.
        await tools.adm(path, ['up', ...names], { resourceCount: names.length })
      }),
    // A failed batch may have brought the resource partly up, so the retry uses `adjust`.
    runSingle: (name) =>
      runInTurn(async () => {
        await tools.adm(files.pathOf(name), ['adjust', name])
      }),
  })
}

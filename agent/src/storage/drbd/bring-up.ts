/** Brings up DRBD resources in batches, because all of them start together after a boot. */
import { type Clock, createKeyedQueue } from '@keelson/shared/runtime'
import { batchCalls } from '../pools/index.ts'
import type { ConfigFiles } from './config-files.ts'
import type { DrbdTools } from './tools.ts'

/** Those that wait for the tools share one run of them. */
export function createBringUp(
  clock: Clock,
  tools: DrbdTools,
  files: ConfigFiles,
): (name: string) => Promise<void> {
  const queue = createKeyedQueue(1)
  return batchCalls({
    clock,
    together: (take) =>
      queue.run('tools', async () => {
        const names = take()
        const [first = ''] = names
        const path = names.length === 1 ? files.pathOf(first) : await files.gather(names)

        // Where nothing is yet the tools need not compare.
        await tools.adm(path, ['up', ...names], { resourceCount: names.length })
      }),
    // The run that failed may have got half way.
    alone: (name) =>
      queue.run('tools', async () => void (await tools.adm(files.pathOf(name), ['adjust', name]))),
  })
}

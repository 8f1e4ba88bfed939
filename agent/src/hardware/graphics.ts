/**
 * Reads GPU details through `systeminformation`, which calls the vendors' tools. It blocks, so it
 * runs in a worker thread for at most ten seconds, and only on nodes with a GPU. The inventory does
 * not depend on its result.
 */
import { getAsset, isSea } from 'node:sea'
import { Worker } from 'node:worker_threads'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { GpuDetails } from './pci.ts'

/** What the worker sends back: the controllers as systeminformation has them, cut to our fields. */
export interface GraphicsController {
  readonly busAddress: string
  readonly vendor: string
  readonly model: string
  /** Mebibytes; 0 if it is not known. */
  readonly memoryMib: number
  readonly driverVersion: string
}

/** How the details are read. */
export interface GraphicsOptions {
  readonly clock?: Clock
  readonly timeoutMs?: number
  /** Module that runs in the thread; tests put a stuck one here. */
  readonly worker?: URL
  readonly signal?: AbortSignal | undefined
}

/** The packaged agent is a single file, so it embeds the module's code. */
function startWorker(): Worker {
  if (isSea()) return new Worker(getAsset('graphics-worker.cjs', 'utf8'), { eval: true })
  return new Worker(new URL('./graphics-worker.ts', import.meta.url))
}

/** Details by PCI address, or why there are none. */
export function readGpuDetails(
  addresses: readonly string[],
  options: GraphicsOptions = {},
): Promise<GpuDetails | string> {
  const { clock = systemClock, timeoutMs = 10_000 } = options
  const worker = options.worker ? new Worker(options.worker) : startWorker()
  worker.unref()
  return new Promise((resolve) => {
    const finish = (result: GpuDetails | string) => {
      timer.cancel()
      options.signal?.removeEventListener('abort', onAbort)
      resolve(result)
      void worker.terminate()
    }

    const onAbort = () => finish('the report was cancelled')
    const timer = clock.after(timeoutMs, () =>
      finish(`systeminformation did not answer within ${timeoutMs} ms`),
    )

    options.signal?.addEventListener('abort', onAbort, { once: true })
    worker.once('message', (controllers: readonly GraphicsController[]) =>
      finish(matchGpus(addresses, controllers)),
    )
    worker.once('error', (error: unknown) =>
      finish(`systeminformation failed: ${error instanceof Error ? error.message : error}`),
    )
    worker.once('exit', () => finish('systeminformation ended without an answer'))
  })
}

/** Joins by address; systeminformation leaves the PCI domain out. */
export function matchGpus(
  addresses: readonly string[],
  controllers: readonly GraphicsController[],
): GpuDetails {
  const details: [string, Record<string, string | number>][] = addresses.flatMap((address) => {
    const found = controllers.find(
      ({ busAddress }) => busAddress !== '' && address.endsWith(busAddress.toLowerCase()),
    )
    if (found === undefined) return []

    const { vendor, model, memoryMib, driverVersion } = found
    return [
      [
        address,
        {
          ...(vendor && { vendor }),
          ...(model && { model }),
          ...(memoryMib > 0 && { memoryBytes: memoryMib * 2 ** 20 }),
          ...(driverVersion && { driverVersion }),
        },
      ],
    ]
  })

  return new Map(details)
}

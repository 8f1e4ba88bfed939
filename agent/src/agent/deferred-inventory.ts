/** Delays the hardware scan, whose tools would compete with volumes that come up after a boot. */
import type { Clock, Timer } from '@keelson/shared/runtime'
import type { InventorySource } from './inventory-source.ts'

const POLL_MS = 100
/** A pool that hangs must not hide the report that would explain it. */
const LONGEST_DELAY_MS = 30_000

/** Calls `start` once storage is idle, or after 30 s. There is no report until then. */
export function deferInventory(
  start: () => InventorySource,
  isStorageIdle: () => boolean,
  clock: Clock,
): InventorySource {
  const deadline = clock.now() + LONGEST_DELAY_MS
  let source: InventorySource | undefined
  let timer: Timer | undefined

  function poll(): void {
    if (isStorageIdle() || clock.now() >= deadline) source = start()
    else timer = clock.after(POLL_MS, poll)
  }

  poll()
  return {
    current: () => source?.current(),
    readings: () => source?.readings(),
    status: () => source?.status?.(),
    async stop() {
      timer?.cancel()
      await source?.stop()
    },
  }
}

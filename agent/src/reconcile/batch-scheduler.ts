/** Runs the reconcile loop of a driver that applies all of its resources at once, such as OVN's. */
import { type DesiredItem, type ObservedItem, sameData } from '@keelson/shared/model'
import { startReconcileLoop } from '@keelson/shared/runtime'
import type { BatchDriver } from './driver.ts'
import {
  DRIVER_BACKOFF,
  PERIOD_MS,
  type RunnerOptions,
  type Scheduler,
  withError,
} from './scheduler.ts'

/** Applies the items after each change and periodically. A failure is reported on all of them. */
export function scheduleBatch(
  driver: BatchDriver,
  { clock, log, onChange, rng }: RunnerOptions,
): Scheduler {
  const { apply, name, periodMs = PERIOD_MS } = driver
  let items: readonly DesiredItem[] = []
  let observed: readonly ObservedItem[] = []

  function publish(error?: Error): void {
    const next = items.flatMap((item): ObservedItem | [] => {
      const report = driver.report?.(item)
      if (!report) return []
      return { kind: item.kind, uid: item.uid, ...(error ? withError(report, error) : report) }
    })
    if (sameData(observed, next)) return

    observed = next
    onChange()
  }

  const loop =
    apply &&
    startReconcileLoop({
      name,
      clock,
      rng,
      periodMs,
      backoff: DRIVER_BACKOFF,
      // With thousands of items a pass is slow and wake-ups never stop.
      rest: 1,
      async pass(signal) {
        await apply(signal)
        publish()
      },
      onError(error) {
        log.warn({ driver: name, err: error }, 'cannot apply the desired state')
        publish(error)
      },
    })

  return {
    update(desired) {
      items = [...desired.values()]
      driver.accept?.(items)
      publish()
      loop?.trigger()
    },
    wake: () => (loop ? loop.trigger() : publish()),
    observed: () => observed,
    stop: async () => loop?.stop(),
  }
}

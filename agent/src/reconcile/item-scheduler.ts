/**
 * Runs a driver's reconcile loop separately for each item (a VM, image or other resource), with its
 * own status report, backoff and next inspection.
 */
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import { startReconcileLoop, type Timer } from '@keelson/shared/runtime'
import type { DriverContext, ItemDriver } from './driver.ts'
import { type Attempt, type ItemState, reconcileItem } from './item-worker.ts'
import { DRIVER_BACKOFF, type RunnerOptions, type Scheduler } from './scheduler.ts'

/** Longest time between two scans. */
const SCAN_MS = 30_000

/** Reconciles each item when it changes, when the driver wakes it and when it is due. */
export function scheduleItems(
  driver: ItemDriver,
  options: RunnerOptions,
  { exclusive, signal }: DriverContext,
): Scheduler {
  const { clock, log, onChange, rng } = options
  const { kind } = driver
  const items = new Map<string, ItemState>()
  const running = new Map<string, Promise<void>>()
  let timer: Timer | undefined

  function start(uid: string, item: ItemState): void {
    const work = exclusive(uid, () => reconcileItem(item, driver, options, signal)).finally(() => {
      running.delete(uid)
      trigger()
    })

    running.set(uid, work)
  }

  async function pass(): Promise<void> {
    await driver.scan?.(signal)
    if (signal.aborted) return

    let soonestMs = SCAN_MS
    for (const [uid, item] of items) {
      if (running.has(uid)) continue

      const waitMs = dueAt(item) - clock.now()
      if (waitMs <= 0) start(uid, item)
      else soonestMs = Math.min(soonestMs, waitMs)
    }

    timer?.cancel()
    if (soonestMs < SCAN_MS) timer = clock.after(soonestMs, trigger)
  }

  function onScanError(error: Error): void {
    if (items.size === 0 || signal.aborted) return

    log.warn({ kind, err: error }, 'cannot inspect the node')

    for (const item of items.values()) {
      item.changed = 'Item'
      item.report &&= { ...item.report, message: error.message }
    }

    onChange()
  }

  const loop = startReconcileLoop({
    name: kind,
    clock,
    rng,
    periodMs: SCAN_MS,
    backoff: DRIVER_BACKOFF,
    pass,
    onError: onScanError,
  })

  function trigger(): void {
    if (!signal.aborted) loop.trigger()
  }

  return {
    update(desired) {
      for (const [uid, item] of items) {
        item.isDropped = !desired.has(uid)
        if (item.isDropped) items.delete(uid)
      }

      for (const [uid, next] of desired) items.set(uid, track(items.get(uid), next))
      driver.accept?.(items)
      onChange()
      trigger()
    },
    wake(uid) {
      if (uid === undefined) {
        for (const item of items.values()) item.changed ??= 'Node'
      } else if (items.has(uid)) {
        items.get(uid)!.changed = 'Item'
      } else {
        return
      }

      trigger()
    },
    observed: () =>
      [...items].flatMap(([uid, { report }]): ObservedItem | [] =>
        report ? { kind, uid, ...report } : [],
      ),
    async stop() {
      timer?.cancel()
      await loop.stop()
      await Promise.all(running.values())
    },
  }
}

function dueAt({ attempt, changed }: ItemState): number {
  if (changed === 'Item') return 0
  return changed === 'Node' ? Math.min(attempt.notBefore, attempt.nextAt) : attempt.nextAt
}

/** Updates the record in place, because the driver and a running worker hold it. */
function track(item: ItemState | undefined, desired: DesiredItem): ItemState {
  if (item?.desired === desired) return item

  const attempt: Attempt = { nextAt: 0, notBefore: 0, failures: 0 }
  if (!item) return { desired, attempt, report: undefined, changed: undefined, isDropped: false }

  item.desired = desired
  item.attempt = attempt
  item.report &&= { ...item.report, phase: 'Pending', message: '' }
  return item
}

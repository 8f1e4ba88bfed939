/**
 * Hands each item (a VM, network or other resource in the node's desired state) to the driver for
 * its type, and collects their status reports.
 */

import { KeelsonError } from '@keelson/shared/errors'
import {
  type DesiredItem,
  type NodeHypervisor,
  type ObservedItem,
  sameData,
} from '@keelson/shared/model'
import { createKeyedQueue } from '@keelson/shared/runtime'
import { scheduleBatch } from './batch-scheduler.ts'
import type { BatchDriver, CreateDriver, DriverContext, ItemDriver, PauseLease } from './driver.ts'
import { scheduleItems } from './item-scheduler.ts'
import type { RunnerOptions, Scheduler } from './scheduler.ts'

/** Reconciles the items of a node. */
export interface Runner {
  /** Creates Present items and removes Absent ones. Ignores unlisted items and unknown kinds. */
  offer(desired: readonly DesiredItem[]): void
  /** The reports on the offered items that have been inspected. */
  observed(): readonly ObservedItem[]
  /** What the drivers can currently do. */
  capabilities(): readonly string[]
  /** What the node offers VMs; undefined until that is known. */
  hypervisor(): NodeHypervisor | undefined
  /** The quorum or size of a volume may have changed. */
  volumesChanged(): void
  /** Freezes the users of the volumes briefly, until the returned function is called. */
  quiesce(volumes: readonly string[]): Promise<() => void>
  /** Pauses the VMs that write to the volumes, for at most `leaseMs`. */
  pause(volumes: readonly string[], leaseMs: number): Promise<PauseLease>
  /** Aborts running steps. Whatever is on the node stays. */
  stop(): Promise<void>
}

interface RunningDriver {
  readonly driver: ItemDriver | BatchDriver
  readonly scheduler: Scheduler
  desired: ReadonlyMap<string, DesiredItem>
}

/** Starts the drivers, with no items. */
export function startRunner(drivers: readonly CreateDriver[], options: RunnerOptions): Runner {
  const abort = new AbortController()
  const running = drivers.map((create) => startDriver(create, options, abort.signal))
  return {
    offer(desired) {
      for (const one of running) offerTo(one, desired)
    },
    observed: () => running.flatMap(({ scheduler }) => scheduler.observed()),
    capabilities: () => running.flatMap(({ driver }) => driver.capabilities()),
    hypervisor: () => running.find(({ driver }) => driver.hypervisor)?.driver.hypervisor?.(),
    volumesChanged() {
      for (const { driver } of running) driver.volumesChanged?.()
    },
    async quiesce(volumes) {
      const releases = await Promise.all(running.map(({ driver }) => driver.quiesce?.(volumes)))

      return () => {
        for (const release of releases) release?.()
      }
    },
    async pause(volumes, leaseMs) {
      const driver = running.find((one) => one.driver.pause)?.driver
      if (driver?.pause) return driver.pause(volumes, leaseMs)
      throw new KeelsonError('FAILED_PRECONDITION', 'this agent has no VM support')
    },
    async stop() {
      abort.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      await Promise.all(running.map(stopDriver))
    },
  }
}

function startDriver(
  create: CreateDriver,
  options: RunnerOptions,
  signal: AbortSignal,
): RunningDriver {
  let scheduler: Scheduler | undefined
  const context: DriverContext = {
    ...options,
    signal,
    wake: (uid) => scheduler?.wake(uid),
    exclusive: (uid, task) => queue.run(uid, task),
  }

  const driver = create(context)
  const isBatch = driver.mode === 'Batch'
  const queue = createKeyedQueue(isBatch ? 1 : (driver.concurrency ?? 1))
  scheduler = isBatch ? scheduleBatch(driver, options) : scheduleItems(driver, options, context)
  return { driver, scheduler, desired: new Map() }
}

function offerTo(running: RunningDriver, items: readonly DesiredItem[]): void {
  const { desired: before, driver, scheduler } = running
  const kinds: readonly string[] = driver.mode === 'Batch' ? driver.kinds : [driver.kind]
  const next = new Map<string, DesiredItem>()
  let hasChanged = false
  for (const item of items) {
    if (!kinds.includes(item.kind)) continue

    const known = before.get(item.uid)
    const isSame = known !== undefined && sameData(known, item)
    next.set(item.uid, isSame ? known : item)
    hasChanged ||= !isSame
  }

  if (!hasChanged && next.size === before.size) return

  running.desired = next
  scheduler.update(next)
}

async function stopDriver({ driver, scheduler }: RunningDriver): Promise<void> {
  await Promise.all([driver.cancel?.(), scheduler.stop()])
  await driver.close?.()
}

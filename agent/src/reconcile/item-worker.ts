/**
 * Brings one item (a VM, image or other resource) to its desired state: plans and performs steps
 * until none is left.
 */
import { type DesiredItem, sameData } from '@keelson/shared/model'
import type { ItemReport } from '@keelson/shared/node-items'
import { type BackoffOptions, backoffMs } from '@keelson/shared/runtime'
import type { ItemDriver, ItemStep } from './driver.ts'
import { PERIOD_MS, type RunnerOptions, withError } from './scheduler.ts'

/** Progress toward one version of an item. A new version starts without history. */
export interface Attempt {
  /** When the item is due, in epoch milliseconds. */
  nextAt: number
  /** A change elsewhere on the node does not make it due before this time. */
  notBefore: number
  failures: number
  lastStep?: { readonly step: ItemStep; readonly at: number }
}

/** The runner's record of an item. */
export interface ItemState {
  desired: DesiredItem
  report: ItemReport | undefined
  attempt: Attempt
  /** What has changed since the last inspection began. */
  changed: 'Item' | 'Node' | undefined
  /** The desired state no longer names it. */
  isDropped: boolean
}

const RETRY: BackoffOptions = { initialMs: 1_000, maximumMs: 30_000 }
/** Steps in a row before an item yields to the others. */
const MAX_STEPS = 20
/** The pause after that many steps, or after a step that was reverted. */
const PAUSE_MS = 5_000
const REVERTED = 'the change was reverted right after it was applied'

/** Never throws: a failure becomes the item's report, and is retried with backoff. */
export async function reconcileItem(
  item: ItemState,
  driver: ItemDriver,
  { clock, log, onChange, rng }: RunnerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { attempt, desired } = item
  const fields = { kind: driver.kind, item: desired.uid }
  const isCurrent = (): boolean => item.attempt === attempt && !item.isDropped && !signal.aborted
  const lastReport = (): ItemReport =>
    item.report ?? { phase: 'Pending', message: '', status: driver.initialStatus ?? {} }

  function publish(report: ItemReport): void {
    if (!isCurrent() || sameData(item.report, report)) return

    item.report = report
    onChange()
  }

  /** Returns when the item is due again. */
  async function runSteps(): Promise<number> {
    const onProgress = (message: string): void => publish({ ...lastReport(), message })
    for (let steps = 0; steps < MAX_STEPS && isCurrent(); steps++) {
      item.changed = undefined
      const { nextAt, report, step } = await driver.plan(desired, signal)
      if (!isCurrent()) break

      // A step that is being retried keeps showing why it failed.
      if (report && (!step || attempt.failures === 0)) publish(report)
      if (!step) return nextAt ?? clock.now() + PERIOD_MS

      const { lastStep } = attempt
      if (lastStep && clock.now() < lastStep.at + PAUSE_MS && sameData(lastStep.step, step)) {
        publish({ ...lastReport(), phase: 'Pending', message: REVERTED })
        attempt.notBefore = lastStep.at + PAUSE_MS
        return attempt.notBefore
      }

      await driver.perform(step, { signal, onProgress })
      if (!driver.repeatsSteps) attempt.lastStep = { step, at: clock.now() }

      log.info({ ...fields, step: step.type }, 'step done')
    }

    return clock.now() + PAUSE_MS
  }

  try {
    attempt.nextAt = await runSteps()
    attempt.failures = 0
  } catch (error) {
    if (signal.aborted) return

    attempt.nextAt = clock.now() + backoffMs(++attempt.failures, RETRY, rng)
    attempt.notBefore = clock.now() + RETRY.initialMs

    const report = withError(lastReport(), error)
    const level = report.message === item.report?.message ? 'debug' : 'warn'
    log[level]({ ...fields, err: error }, 'step failed')
    publish(report)
  }
}

/**
 * Lists the next step that a driver would take for each of its resources, as a dry run for
 * `keelson-agent plan`.
 */
import type { DesiredItem } from '@keelson/shared/model'
import type { ItemReport } from '@keelson/shared/node-items'
import type { ItemDriver, ItemStep } from './driver.ts'
import { describeError } from './failures.ts'

/** An item with its next step, or with its report if it needs none. */
export interface PlannedItem {
  readonly wanted: DesiredItem
  readonly next: ItemStep | ItemReport
}

/** Plans the items of the driver's kind without changing the node, then closes the driver. */
export async function planItems(
  driver: ItemDriver,
  desired: readonly DesiredItem[],
): Promise<readonly PlannedItem[]> {
  const own = desired.filter(({ kind }) => kind === driver.kind)
  const planned = await Promise.all(own.map((item) => planItem(driver, item)))
  await driver.close?.()
  return planned
}

async function planItem(driver: ItemDriver, wanted: DesiredItem): Promise<PlannedItem> {
  try {
    const { report, step } = await driver.plan(wanted, AbortSignal.any([]))
    return { wanted, next: step ?? report ?? { phase: 'Pending', message: '', status: {} } }
  } catch (error) {
    return { wanted, next: { phase: 'Failed', message: describeError(error), status: {} } }
  }
}

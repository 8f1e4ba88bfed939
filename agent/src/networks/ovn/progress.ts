/**
 * Tracks which network changes OVN has applied: a change is in effect once ovn-controller reaches
 * the sequence number of its northbound transaction.
 */
import type { DesiredItem } from '@keelson/shared/model'

/** Items as they were offered. */
export type Items = ReadonlySet<DesiredItem>

/** What was written, and how far the daemons are with it. */
export interface OvnProgress {
  /** These items are in the databases as they should be, at this number. */
  wrote(number: number, items: Items): void
  /** Those that are in force at this number. */
  reached(number: number): Items
  /** Nothing is in force any more. */
  reset(): void
}

/** Nothing is written yet. */
export function createOvnProgress(): OvnProgress {
  let steps: readonly { readonly number: number; readonly items: Items }[] = []
  return {
    wrote(number, items) {
      steps = [...steps.filter((step) => step.number < number), { number, items }]
    },
    reached(number) {
      const last = steps.findLastIndex((step) => step.number <= number)
      steps = steps.slice(Math.max(last, 0))
      return last < 0 ? new Set() : steps[0]!.items
    },
    reset() {
      steps = []
    },
  }
}

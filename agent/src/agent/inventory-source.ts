/**
 * The interface through which the agent gets its hardware inventory and metrics, real or simulated.
 */
import type { HardwareInventory, HardwareReadings } from '@keelson/shared/model'
import type { LoopStatus } from '@keelson/shared/runtime'

/** A node's continuously updated hardware inventory. */
export interface InventorySource {
  /** The report as last read; undefined before the first reading. */
  current(): HardwareInventory | undefined
  /** Samples the current metrics; undefined if there are none. */
  readings(): HardwareReadings | undefined
  status?(): LoopStatus | undefined
  stop(): Promise<void>
}

import type { HardwareInventory, HardwareReadings } from '@keelson/shared/model'
import type { LoopStatus } from '@keelson/shared/runtime'

/** The hardware of a host, as it is watched. */
export interface InventorySource {
  /** The report as last read; undefined before the first reading. */
  current(): HardwareInventory | undefined
  /** Takes the volatile readings now; undefined if there are none. */
  readings(): HardwareReadings | undefined
  status?(): LoopStatus | undefined
  stop(): Promise<void>
}

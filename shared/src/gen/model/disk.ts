// Made of keelson/v1/disk.proto by `make gen`.
import { type DiskReading, type PartHealth, type PhysicalDisk } from './hardware.ts'

/** Progress of a task. */
export type DiskTaskPhase = 'Pending' | 'Done' | 'Failed'

/** One disk of a node, as its last hardware report has it. */
export interface Disk {
  /** Node it is in. */
  readonly node: string
  /** Hardware details. */
  readonly disk: PhysicalDisk
  /** Health verdict; absent if the disk is not evaluated. */
  readonly health?: PartHealth
  /** Latest SMART data; absent while the node is offline. */
  readonly reading?: DiskReading
  /** Pool that it is part of, by its name on the node; empty for none. */
  readonly pool: string
  /** Reasons why the disk is not safe to remove; empty if it is safe. */
  readonly pullBlockers: readonly string[]
  /** Until when its locate LED is lit; absent if it is not. */
  readonly locateUntil?: number
  /** Why nothing new is placed in its pool, and the command that opens it again; empty if it is open. */
  readonly poolClosed?: string
}

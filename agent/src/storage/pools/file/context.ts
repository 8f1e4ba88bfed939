/** Dependencies and settings shared within the file pool driver. */
import type { DriverContext } from '../driver-base.ts'

/** What a pool's file system can do, found out by trying. */
export interface PoolCapabilities {
  readonly supportsReflink: boolean
  readonly supportsDirectIo: boolean
}

/** Dependencies and settings shared by the parts of one driver. */
export interface FileContext extends DriverContext {
  /** Unfinished files that a call of this process is working on. */
  readonly busy: Set<string>
  /** What is being or was found out about each pool directory, by real path. */
  readonly capabilities: Map<string, Promise<PoolCapabilities>>
}

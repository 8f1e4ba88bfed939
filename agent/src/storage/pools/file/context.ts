/** Dependencies and settings shared within the file pool driver. */
import type { DriverContext } from '../driver-base.ts'

/** Probed features of a pool's file system. */
export interface PoolCapabilities {
  readonly supportsReflink: boolean
  readonly supportsDirectIo: boolean
}

/** Dependencies and settings shared by the parts of one driver. */
export interface FileContext extends DriverContext {
  /** Incomplete files that this process is writing, which `reclaim` must not delete. */
  readonly busy: Set<string>
  /** Running or completed probes, by the real path of the pool directory. */
  readonly capabilities: Map<string, Promise<PoolCapabilities>>
}

/**
 * Declares what is injected into a coordinator at startup, such as its options, data directory,
 * clock and logger.
 */
import type { Logger } from '@keelson/shared/logging'
import type { StartedPort } from '@keelson/shared/port'
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { DataDirectory, RunOptions } from '../config/index.ts'

export interface CoordinatorDeps {
  readonly options: RunOptions
  readonly data: DataDirectory
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Logger
  /** The thread that holds the connections; the main thread by default. */
  readonly port?: StartedPort
  /** Called when a state has been read for the first time, as leader or as standby. */
  readonly onLoaded?: () => void
  /** Length of the leader lease, if not the default. */
  readonly leaseMs?: number
  readonly version: string
  /** When the process began. */
  readonly startedAt: number
}

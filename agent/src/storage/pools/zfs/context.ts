/** Dependencies and settings shared within the ZFS driver. */

import type { KeyedQueue } from '@keelson/shared/runtime'
import type { DriverContext } from '../driver-base.ts'
import type { Dataset } from './dataset.ts'

/** Dependencies and settings shared by the parts of one driver. */
export interface ZfsContext extends DriverContext {
  /** Lists a dataset recursively. Concurrent callers share one command. */
  readonly listTree: (name: string) => Promise<Dataset[]>
  /** Serializes emptying the trash, per pool. */
  readonly trashQueue: KeyedQueue
  /** Serializes creating and removing the clone through which a snapshot is read. */
  readonly cloneQueue: KeyedQueue
  /** The number of readers of each such clone, by pool UID and snapshot UID. */
  readonly readers: Map<string, number>
  /** Verified kernel devices of zvols, by dataset GUID. */
  readonly knownDevices: Map<string, string>
  /** Usable capacity by the guid and the raw size of a zpool. */
  readonly capacities: Map<string, number>
}

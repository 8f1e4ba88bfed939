/** Dependencies and settings shared within the ZFS driver. */

import type { KeyedQueue } from '@keelson/shared/runtime'
import type { DriverContext } from '../driver-base.ts'
import type { Dataset } from './dataset.ts'

/** Dependencies and settings shared by the parts of one driver. */
export interface ZfsContext extends DriverContext {
  /** Lists a dataset with everything below it; callers that ask at once share one listing. */
  readonly listTree: (name: string) => Promise<Dataset[]>
  /** Empties the trash of one pool at a time. */
  readonly trashQueue: KeyedQueue
  /** Devices that were seen to be a volume's, by the guid of its dataset. */
  readonly knownDevices: Map<string, string>
  /** Usable capacity by the guid and the raw size of a zpool. */
  readonly capacities: Map<string, number>
}

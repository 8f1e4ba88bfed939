/** Dependencies and settings shared within the LVM driver. */

import type { CallOptions } from '../driver.ts'
import type { DriverContext } from '../driver-base.ts'
import type { HostFilter } from './filter.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

/** Dependencies and settings shared by the parts of one driver. */
export interface LvmContext extends DriverContext {
  /** The filter from the host's configuration; cached, and reread by `preparePool`. */
  readonly hostFilter: (refresh?: boolean) => Promise<HostFilter>
  /** Reads a fresh report of a volume group. Concurrent callers share one command. */
  readonly readGroup: (name: string) => Promise<VolumeGroup | undefined>
  /** Like `readGroup`, but reuses a recent report that this driver has not invalidated. */
  readonly recentGroup: (name: string) => Promise<VolumeGroup | undefined>
  /**
   * Runs a command that changes a volume group. Commands are queued per group, because LVM's own
   * lock polls instead of queueing. Pass `adds` if the only effect is that new LV: the cached
   * report is then updated instead of invalidated.
   */
  readonly change: (
    group: string,
    command: readonly string[],
    options?: Pick<CallOptions, 'signal'> & { readonly adds?: LogicalVolume },
  ) => Promise<void>
  /** Like `change`, for several commands that no other change of the group may interrupt. */
  readonly changeTogether: <T>(
    group: string,
    work: (run: (command: readonly string[]) => Promise<void>) => Promise<T>,
  ) => Promise<T>
  /** `group/name` of temporary LVs that this process is using, which `reclaim` must not remove. */
  readonly busy: Set<string>
  /** The batching activation function of each volume group. */
  readonly activating: Map<string, (path: string) => Promise<void>>
  /** The number of current readers of each snapshot, by `group/name`. */
  readonly readers: Map<string, number>
}

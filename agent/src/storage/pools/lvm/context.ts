/** Dependencies and settings shared within the LVM driver. */

import type { CallOptions } from '../driver.ts'
import type { DriverContext } from '../driver-base.ts'
import type { HostFilter } from './filter.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

/** Dependencies and settings shared by the parts of one driver. */
export interface LvmContext extends DriverContext {
  /** The filter from the host's configuration; cached, and reread by `preparePool`. */
  readonly hostFilter: (anew?: boolean) => Promise<HostFilter>
  /** Reads a volume group as it is now; callers that ask at once share one reading. */
  readonly readGroup: (name: string) => Promise<VolumeGroup | undefined>
  /** The same, or the last reading if it is young and holds as far as this driver knows. */
  readonly recentGroup: (name: string) => Promise<VolumeGroup | undefined>
  /**
   * Runs a tool that changes a volume group, after all earlier ones of that group; those of other
   * groups run meanwhile. LVM has a lock of its own, which does not queue but poll. `adds` is all
   * that the tool changes, if that is known: `recentGroup` need not read then.
   */
  readonly change: (
    group: string,
    line: readonly string[],
    options?: Pick<CallOptions, 'signal'> & { readonly adds?: LogicalVolume },
  ) => Promise<void>
  /** The same for several tools in a row that nothing may come between. */
  readonly changeTogether: <T>(
    group: string,
    work: (run: (line: readonly string[]) => Promise<void>) => Promise<T>,
  ) => Promise<T>
  /** `group/name` of unfinished volumes that a call of this process is working on. */
  readonly busy: Set<string>
  /** By group: gives the volume at a path its device, with others that want theirs. */
  readonly activating: Map<string, (path: string) => Promise<void>>
  /** How many copies read from a snapshot at the moment, by `group/name`. */
  readonly readers: Map<string, number>
}

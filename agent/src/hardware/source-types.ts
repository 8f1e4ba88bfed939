/** The interface through which inventory collectors read files, disk content and tool output. */
import type { CommandRunner } from '@keelson/shared/exec'
import type { DeviceProbe } from './disks/index.ts'
import type { GpuDetails } from './pci.ts'
import type { SysReader } from './sysfs/index.ts'

/** Where the collectors get what they report. */
export interface InventorySources {
  readonly reader: SysReader
  /** Looks at disks that nothing is known to use. */
  readonly probe: DeviceProbe
  /** Runs external tools; without it, facts that need a tool are reported as gaps. */
  readonly runner?: CommandRunner | undefined
  /** Queries GPU details by PCI address; absent if no source is available. */
  readonly askGpus?:
    | ((addresses: readonly string[], signal?: AbortSignal) => Promise<GpuDetails | string>)
    | undefined
}

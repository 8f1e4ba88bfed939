import type { CommandRunner } from '@keelson/shared/exec'
import type { DeviceProbe } from './disks/index.ts'
import type { GpuDetails } from './pci.ts'
import type { SysReader } from './sysfs/index.ts'

/** Where the collectors get what they report. */
export interface Sources {
  readonly reader: SysReader
  /** Looks at disks that nothing is known to use. */
  readonly probe: DeviceProbe
  /** Runs tools; without it what only they tell is a gap. */
  readonly runner?: CommandRunner | undefined
  /** Asks for details of GPUs by PCI address; absent where nobody can be asked. */
  readonly askGpus?:
    | ((addresses: readonly string[], signal?: AbortSignal) => Promise<GpuDetails | string>)
    | undefined
}

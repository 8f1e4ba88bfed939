/**
 * The storage driver for LVM and LVM_THIN pools. A pool is a volume group or a thin pool, and a
 * volume is a logical volume. Only objects with Keelson's tags are changed.
 */
import { createKeyedQueue } from '@keelson/shared/runtime'
import type { StorageDriver } from '../driver.ts'
import { assembleStorageDriver, type DriverOptions, driverContext } from '../driver-base.ts'
import { scanSnapshot } from './changed-ranges.ts'
import { runLvmTool, WRITE_COMMAND_LIMITS } from './command.ts'
import type { LvmContext } from './context.ts'
import { lvmConfiguration } from './filter.ts'
import { createFilterReader, readGroup } from './group.ts'
import { createVolumeGroupCache } from './group-cache.ts'
import { listPool, preparePool, removePool } from './pools.ts'
import type { LogicalVolume } from './report.ts'
import { createSnapshot, readSnapshot, removeSnapshot } from './snapshots.ts'
import { reclaim } from './trash.ts'
import { ensureVolume, readVolume, removeVolume } from './volumes.ts'

/** Creates the driver for LVM and LVM_THIN pools. Needs lvm2 2.03 and thin-provisioning-tools. */
export function createLvmStorage(options: DriverOptions): StorageDriver {
  return assembleStorageDriver(createContext(options), {
    preparePool,
    removePool,
    listPool,
    ensureVolume,
    removeVolume,
    readVolume,
    createSnapshot,
    readSnapshot,
    scanSnapshot,
    removeSnapshot,
    reclaim,
  })
}

/**
 * Builds the state that the LVM driver's operations share, including the functions that read and
 * change volume groups.
 */
function createContext(options: DriverOptions): LvmContext {
  const { runner } = options
  const hostFilter = createFilterReader(runner)

  // Changes to one volume group run in sequence. Any number of groups can change in parallel.
  const queue = createKeyedQueue(Number.POSITIVE_INFINITY)

  const runLvmCommand = async (command: readonly string[], signal?: AbortSignal) => {
    signal?.throwIfAborted()
    await runLvmTool(runner, lvmConfiguration(await hostFilter()), command, WRITE_COMMAND_LIMITS)
  }

  const baseContext = driverContext(options)
  const groupCache = createVolumeGroupCache(baseContext.clock, (name) =>
    readGroup(runner, hostFilter, name),
  )

  // Queues `work` and drops the group's cached report. If the only effect of `work` is to create
  // the LV `adds`, the cached report is updated instead.
  const changeGroup = <T>(group: string, work: () => Promise<T>, adds?: LogicalVolume) =>
    queue.run(group, () => groupCache.whileChanging(group, work, adds))

  return {
    ...baseContext,
    hostFilter,
    readGroup: groupCache.read,
    recentGroup: groupCache.recent,
    change: (group, command, callOptions) =>
      changeGroup(group, () => runLvmCommand(command, callOptions?.signal), callOptions?.adds),
    // Lets `work` run several commands, with no other change to the group in between.
    changeTogether: (group, work) => changeGroup(group, () => work(runLvmCommand)),
    // The temporary LVs in use, the batched activator of each group, and reader counts by snapshot.
    busy: new Set(),
    activating: new Map(),
    readers: new Map(),
  }
}

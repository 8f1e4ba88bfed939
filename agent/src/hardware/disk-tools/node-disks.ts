/** Implements the disk tasks of a real node: locate LEDs and wiping. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { PhysicalDisk } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { wipeWithPartitions } from '../../storage/pools/index.ts'
import type { DiskTools } from '../../storage/volumes/index.ts'
import { collectInventory, createSysReader } from '../index.ts'
import { findLed, setLed } from './locate-led.ts'
import { createDiskTaskStore } from './task-records.ts'

export interface NodeDiskToolsOptions {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly sysroot: string
  /** Where tasks are noted. */
  readonly notesDirectory: string
  /** The disks are not what they were: the hardware has to be looked at again. */
  readonly onWiped: () => void
}

/** Creates the disk tools of this node. */
export function createNodeDiskTools(options: NodeDiskToolsOptions): DiskTools {
  const { clock, onWiped, runner, sysroot } = options
  const reader = createSysReader(sysroot)

  /** Rescans on each call, because a disk may just have been replaced. */
  async function find(uid: string): Promise<PhysicalDisk> {
    const { sections } = await collectInventory({ sysroot, clock, node: '', sections: ['disks'] })
    const [section] = sections
    const disks = section?.name === 'disks' ? section.facts?.disks : undefined
    const disk = disks?.find((each) => each.uid === uid)
    if (disk !== undefined) return disk
    throw new KeelsonError('FAILED_PRECONDITION', `disk ${uid} is not in this node any more`)
  }

  return {
    taskStore: createDiskTaskStore(options.notesDirectory, clock),
    findLed: async (uid) => findLed(reader, await find(uid)),
    setLed: (led, isLit) => setLed(reader, runner, led, isLit),
    async wipe(uid, signal) {
      const disk = await find(uid)
      checkErasable(disk)

      try {
        await wipeWithPartitions(runner, `/dev/${disk.kernelName}`, signal)
      } finally {
        onWiped()
      }
    },
  }
}

/** Raises unless a disk may be wiped as far as the report knows; the kernel is asked afterwards. */
export function checkErasable({ kernelName, signature, usage }: PhysicalDisk): void {
  if (usage !== 'OS' && usage !== 'MULTIPATH') return

  const why = usage === 'OS' ? 'carries the running system' : 'is one path of a multipath device'
  throw new KeelsonError('FAILED_PRECONDITION', `disk ${kernelName} ${why}: ${signature}`, {
    reason: 'in-use',
  })
}

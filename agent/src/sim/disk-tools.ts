/** Simulated disk tasks: every bay has an LED, and wiping a free disk does nothing. */
import { KeelsonError } from '@keelson/shared/errors'
import type { HardwareInventory } from '@keelson/shared/model'
import { checkErasable } from '../hardware/disk-tools/index.ts'
import type { DiskTaskStore, DiskTools } from '../storage/volumes/index.ts'

/** The disk tools of a simulated node. */
export function simulateDiskTools(
  { sections }: HardwareInventory,
  taskStore: DiskTaskStore,
): DiskTools {
  function find(uid: string) {
    for (const section of sections) {
      const disks = section.name === 'disks' ? section.facts?.disks : undefined
      const disk = disks?.find((each) => each.uid === uid)
      if (disk !== undefined) return disk
    }

    throw new KeelsonError('FAILED_PRECONDITION', `disk ${uid} is not in this node`)
  }

  return {
    taskStore,
    findLed: async (uid) => find(uid).kernelName,
    setLed: async () => undefined,
    wipe: async (uid) => checkErasable(find(uid)),
  }
}

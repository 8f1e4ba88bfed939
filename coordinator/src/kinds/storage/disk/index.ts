/** Physical disks of nodes: lookup, locate LEDs, wiping and adding to pools. */
import type { DiskTaskType } from '@keelson/shared/model'
import { defineKind } from '../../kind.ts'
import { decideAdoptDisk, decideForgetDiskTasks, decideStartDiskTask } from './task.ts'

declare module '../../common/command.ts' {
  interface Commands {
    /** Adds a disk to an existing pool. */
    readonly AdoptDisk: {
      readonly node: string
      readonly disk: string
      readonly pool: string
    }
    readonly StartDiskTask: {
      readonly node: string
      readonly disk: string
      readonly task: DiskTaskType
      /** The node's time limit for the task, or how long the LED stays on; 0 turns LEDs off. */
      readonly periodMs: number
    }
    /** Removes the records of expired disk tasks. */
    readonly ForgetDiskTasks: { readonly tasks: readonly string[] }
  }
}

export const disk = defineKind({
  decisions: {
    AdoptDisk: decideAdoptDisk,
    StartDiskTask: decideStartDiskTask,
    ForgetDiskTasks: decideForgetDiskTasks,
  },
})

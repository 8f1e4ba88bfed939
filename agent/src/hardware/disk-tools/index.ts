/** Operations on physical disks: switching locate LEDs and wiping. */
export * from './node-disks.ts'
export * from './task-records.ts'

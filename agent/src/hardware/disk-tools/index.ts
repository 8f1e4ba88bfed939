/** Operations on physical disks: switching locate LEDs and wiping. */
export * from './host-disks.ts'
export * from './task-records.ts'

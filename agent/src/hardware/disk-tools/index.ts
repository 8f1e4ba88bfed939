/** What can be done to the disks themselves: light their bays, destroy what is on them. */
export * from './host-disks.ts'
export * from './task-records.ts'

/** Inspects a server with one script, which each command assembles from the sections it needs. */
export * from './disks.ts'
export * from './network.ts'
export * from './survey-host.ts'
export * from './system.ts'

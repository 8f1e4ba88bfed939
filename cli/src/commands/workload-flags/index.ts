/** Shared flags for the resources and placement rules of VMs and volumes. */
export * from './compute.ts'
export * from './disks.ts'
export * from './interfaces.ts'
export * from './rules.ts'

/**
 * Hardware inventory: collectors that read /proc and /sys, and the loop that keeps their report
 * current.
 */
export type { PortCounters, VmUsageSource } from './guest-usage.ts'
export { queryLldpNeighbours } from './health/index.ts'
export { byName, compact, createSysReader, type SysReader } from './sysfs/index.ts'
export * from './watch.ts'

/** What the host is made of: collectors that read /proc and /sys, and the watch over them. */
export * from './collector.ts'
export type { MachineUse, PortCounters } from './guest-usage.ts'
export { askNeighbours, type Neighbours } from './health/index.ts'
export { byName, compact, createSysReader, type SysReader } from './sysfs/index.ts'
export * from './watch.ts'

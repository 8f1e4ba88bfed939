/** Manages this node's DRBD resources. */
export * from './drbd-driver.ts'
export * from './driver.ts'
export * from './fake/index.ts'
export { readResourcesWithoutQuorum } from './kernel/index.ts'
export type { DrbdNode } from './kernel-module.ts'
export { asConnecting } from './resource-state.ts'
export * from './superblock.ts'

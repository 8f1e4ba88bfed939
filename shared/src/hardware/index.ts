/** Rules about hardware that hold whoever read it: which disk is which, what it is used for. */

export { parseCpuList } from './cpu-list.ts'
export * from './disk-identity.ts'
export * from './disk-usage.ts'
export * from './facts.ts'
export * from './growth.ts'
export * from './health.ts'
export * from './modules.ts'
export * from './placeholder.ts'
export * from './section.ts'

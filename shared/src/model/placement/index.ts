/** Placement demands, taints, guarantees and what-if scenarios. */
export * from './demand.ts'
export * from './guarantee.ts'
export * from './taints.ts'
export * from './what-if.ts'

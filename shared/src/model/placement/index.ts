/**
 * Domain types and helpers for scheduling: placement requirements, taints, N+1 guarantees and
 * what-if scenarios.
 */
export * from './demand.ts'
export * from './guarantee.ts'
export * from './taints.ts'
export * from './what-if.ts'

/**
 * N+1 guarantees: verifies and preserves the cluster's ability to survive the loss of failure
 * domains.
 */
export * from './admit.ts'
export * from './assign.ts'
export * from './domains.ts'
export * from './failover-capacity.ts'
export * from './format.ts'
export * from './loss.ts'
export * from './repack.ts'
export * from './restart-blockers.ts'
export * from './rules.ts'
export * from './shortages.ts'
export * from './survival.ts'
export * from './verify.ts'

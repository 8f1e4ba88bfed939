/**
 * N+1 guarantees: verifies and preserves the cluster's ability to survive the loss of failure
 * domains.
 */
export * from './admit.ts'
export * from './assign.ts'
export * from './domains.ts'
export * from './find-room.ts'
export * from './loss.ts'
export * from './refit.ts'
export * from './rules.ts'
export * from './short.ts'
export * from './stopped.ts'
export * from './survival.ts'
export * from './verify.ts'
export * from './words.ts'

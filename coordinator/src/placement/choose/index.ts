/** Exact lowest-cost placement of one VM or volume. */
export * from './chooser.ts'
export * from './cost.ts'
export * from './obstacle.ts'
export * from './weights.ts'

/**
 * Test harness for long-running operations: a synchronous simulated cluster, and a scenario for
 * each type of operation.
 */
export * from './cluster.ts'
export * from './scenarios.ts'
export * from './space.ts'

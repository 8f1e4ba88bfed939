/** A synchronous model cluster, and a scenario for each kind of operation. */
export * from './cluster.ts'
export * from './scenarios.ts'

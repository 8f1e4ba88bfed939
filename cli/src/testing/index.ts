/** CLI test helpers: a terminal that captures output, and a fake cluster. */
export * from './fake-cluster.ts'
export * from './samples.ts'
export * from './test-terminal.ts'
export * from './watches.ts'

/** Tracks DRBD's kernel state from its event stream, and detects stuck connections. */
export * from './agreement.ts'
export * from './catch-up.ts'
export * from './health.ts'
export * from './quorum.ts'
export * from './state.ts'
export * from './watch.ts'

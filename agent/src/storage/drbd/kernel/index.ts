/** DRBD's kernel state: its event stream, the state built from it, and stuck connections. */
export * from './agreement.ts'
export * from './health.ts'
export * from './state.ts'
export * from './watch.ts'

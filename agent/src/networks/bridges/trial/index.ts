/**
 * A trial moves the management link (the route to the coordinator) into a bridge, and rolls back
 * automatically if connectivity is lost.
 */
export * from './state.ts'
export * from './trials.ts'

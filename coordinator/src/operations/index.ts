/**
 * Runs long-running operations as state machines, and handles their conflicts, waits and lost
 * nodes. It is pure and imports no resource module; those implement `OperationType`.
 */
export * from './claims.ts'
export * from './conflicts.ts'
export * from './records.ts'
export * from './registry.ts'
export * from './runner.ts'
export * from './type.ts'
export { copyTimeMs, offlineWait } from './waits.ts'

/**
 * The model of long-running operations: state machines, claims, waits and node loss. It is pure and
 * imports no resource kind. The kinds implement `OperationType`.
 */
export * from './claims.ts'
export * from './conflicts.ts'
export * from './records.ts'
export * from './registry.ts'
export * from './runner.ts'
export * from './type.ts'
export { copyTimeMs, offlineWait } from './waits.ts'

/**
 * Plans a rebalance from the cluster's records: derives the constraints and objective, and
 * describes the moves.
 */
export { cpuCapacityOf } from './migrations-only.ts'
export * from './plan-moves.ts'

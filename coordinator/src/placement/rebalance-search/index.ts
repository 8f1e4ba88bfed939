/**
 * The rebalance search: chooses and orders the VM migrations and replica moves that improve an
 * objective.
 */
export { applyMove, type PlannedMove } from './moves.ts'
export * from './objective.ts'
export { planRebalance, type RebalancePlan } from './plan.ts'
export type { MoveRules } from './units.ts'

/**
 * Domain types and helpers for a node's hardware: inventory reports, health, change history,
 * profiles and metrics.
 */
export * from './cabling.ts'
export { SOUND_CONDITION } from './health.ts'
export * from './history.ts'
export * from './metric-values.ts'
export * from './parts.ts'
export * from './profile.ts'
export * from './report.ts'

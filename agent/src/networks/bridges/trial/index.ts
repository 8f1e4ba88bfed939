/** The way to the coordinator goes into a bridge on trial, and comes back by itself. */
export type { TrialNote } from './record.ts'
export * from './state.ts'
export * from './trials.ts'

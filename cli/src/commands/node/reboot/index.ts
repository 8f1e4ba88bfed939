/** Rolling reboots: preflight checks, planning and execution. */
export * from './fleet.ts'
export type { NodeRebootProgress } from './node-progress.ts'
export * from './plan.ts'
export * from './preflight.ts'
export * from './run.ts'
export * from './texts.ts'

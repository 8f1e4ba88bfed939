/** Metrics history: one day in memory, and weeks in files of bounded size. */

export * from './history.ts'
export * from './missing-files.ts'
export * from './recent-metrics.ts'
export * from './retention.ts'
export * from './samples.ts'

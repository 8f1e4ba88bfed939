/** Metrics history: one day in memory, and weeks in files of bounded size. */
export * from './copying.ts'
export * from './history.ts'
export * from './levels.ts'
export type { Sample } from './page.ts'
export * from './reading-log.ts'
export * from './samples.ts'

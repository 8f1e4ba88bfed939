/** Formats a node's hardware report and history, with one file per group of sections. */
export * from './compare.ts'
export * from './differences.ts'
export * from './fleet.ts'
export * from './inventory-rows.ts'
export * from './netbox.ts'
export * from './report.ts'
export * from './summary.ts'
export * from './timeline.ts'

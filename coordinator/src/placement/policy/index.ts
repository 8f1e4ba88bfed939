/** Validation and inheritance of placement policies. */
export * from './check.ts'
export * from './effective.ts'
export * from './guarantees.ts'

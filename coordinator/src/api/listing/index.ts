/** Filtering, sorting, pagination and watches for all resource kinds. */
export * from './computed-changes.ts'
export * from './list-query.ts'
export * from './page.ts'
export * from './watch.ts'
export { parseCondition } from './where.ts'

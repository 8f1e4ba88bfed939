/** Files that say what there should be: read, compared with what there is, made true. */
export * from './carry-out.ts'
export * from './compare.ts'
export * from './merge.ts'
export { withExactNames } from './namesakes.ts'
export * from './order.ts'
export * from './plan.ts'
export * from './read.ts'
export * from './text.ts'

/**
 * Applies the table in `shared/src/copies` to clones and restores, and collects notes on what a
 * copy lacks.
 */
export * from './labels.ts'
export * from './vm.ts'
export * from './volume.ts'

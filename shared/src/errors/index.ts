/** KeelsonError, its fixed set of codes, and assertions. */
export * from './keelson-error.ts'
export * from './suggest.ts'

/** The CLI's error messages and exit codes. */
export * from './exit-code.ts'
export * from './fields.ts'
export * from './render.ts'
export * from './usage.ts'

/** Derives the CLI command that sends the same request as a form. */
export * from './derive.ts'
export * from './shell.ts'
export * from './table.ts'

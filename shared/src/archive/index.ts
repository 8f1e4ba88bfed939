/** The file format of the archived commit log, as far as an agent can read it without the key. */
export * from './frames.ts'
export * from './key-text.ts'
export * from './layout.ts'
export type * from './restore-report.ts'

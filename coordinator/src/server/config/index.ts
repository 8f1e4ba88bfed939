/** Flags and files of the process. */
export * from './cli-context.ts'
export * from './data-directory.ts'
export * from './options.ts'
export * from './profile-library.ts'
export type { TargetOptions } from './target-options.ts'

/**
 * Handles the coordinator's flags and local files: its data directory, CLI configuration and
 * built-in hardware profiles.
 */
export * from './cli-context.ts'
export * from './data-directory.ts'
export * from './options.ts'
export * from './profile-library.ts'
export * from './store-location.ts'
export type { TargetOptions } from './target-options.ts'

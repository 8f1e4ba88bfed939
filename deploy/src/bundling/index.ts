/** Bundler configuration for the CLI and daemons, in the npm package and in a source checkout. */
export * from './cli-archive.ts'
export * from './program-options.ts'

/** How the programs are bundled, for the package and for a checkout. */
export * from './cli-archive.ts'
export * from './program-options.ts'

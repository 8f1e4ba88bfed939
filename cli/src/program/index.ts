/** Builds the argument parser, help and suggestions from the command definitions. */
export * from './global-flags.ts'
export * from './program.ts'

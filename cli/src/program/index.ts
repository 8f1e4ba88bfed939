/** Builds the argument parser, help and suggestions from the command definitions. */

export * from './flag-names.ts'
export * from './global-flags.ts'
export { EVERYDAY_COMMANDS } from './help.ts'
export * from './program.ts'
export * from './vocabulary.ts'

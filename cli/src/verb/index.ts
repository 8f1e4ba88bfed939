/**
 * The building blocks of CLI commands: subcommands (verbs), arguments, flags and the session that
 * they run in.
 */
export * from './arguments.ts'
export * from './common-flags.ts'
export * from './flags.ts'
export * from './list-flags.ts'
export * from './past-time.ts'
export * from './session.ts'
export * from './verb.ts'

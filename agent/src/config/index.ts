/** Parses and validates the agent's flags and environment variables. */
export * from './options.ts'

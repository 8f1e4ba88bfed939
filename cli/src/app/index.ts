/** The whole CLI as one function, from arguments to output and an exit code. */
export * from './run-cli.ts'

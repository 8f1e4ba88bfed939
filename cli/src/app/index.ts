/** Exports `runCli`, which runs one command line and returns its exit code. */
export * from './run-cli.ts'

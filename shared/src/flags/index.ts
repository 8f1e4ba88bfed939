/** The command lines and exit codes of the daemons. */
export * from './command-line.ts'
export * from './exit.ts'

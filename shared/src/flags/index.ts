/** The command lines of the daemons. */
export * from './command-line.ts'

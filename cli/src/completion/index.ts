/** Tab completion: the shell scripts, and the command that they call. */
export * from './complete.ts'
export * from './scripts.ts'

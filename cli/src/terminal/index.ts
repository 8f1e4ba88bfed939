/** The CLI's process environment: streams, variables, clock and cancellation. */
export * from './terminal.ts'

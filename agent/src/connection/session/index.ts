/** The agent's session with the coordinator: connection state machine, outbox and I/O loop. */
export * from './content.ts'
export * from './memory-transport.ts'
export * from './session.ts'
export * from './state-machine.ts'
export * from './transport.ts'

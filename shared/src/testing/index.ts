/** Helpers for tests and simulations: a fake clock, free ports and golden scripts. */
export * from './fake-clock.ts'
export * from './free-port.ts'
export * from './node-items.ts'
export * from './script.ts'
export * from './ssh-server.ts'

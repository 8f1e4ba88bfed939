/** Help for tests and the simulation: time that moves when told to, ports, golden scripts. */
export * from './fake-clock.ts'
export * from './free-port.ts'
export * from './node-items.ts'
export * from './script.ts'

/** Copies snapshots and unreplicated volumes between nodes, across all pool kinds. */
export * from './block-device.ts'
export * from './fake.ts'
export * from './receive.ts'
export * from './tls-transport.ts'
export * from './transport.ts'

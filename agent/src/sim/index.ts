/** Simulated nodes: the real agent on fake storage and hardware. */
export * from './hardware.ts'
export * from './node.ts'
export * from './options.ts'
export * from './simulation.ts'
export { VENDOR_SERVER_MODELS } from './vendor-models.ts'

/** Services for nodes, their hardware and their metrics. */
export { diskHandlers } from './disks.ts'
export { hardwareProfileHandlers } from './hardware-profiles.ts'
export { nodeHandlers } from './nodes.ts'
export { fencerHandlers } from './power.ts'
export { coordinatorHandlers, type MetricsApiOptions, metricsHandlers } from './readings.ts'

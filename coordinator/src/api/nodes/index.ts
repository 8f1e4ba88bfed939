/** Services for nodes, their hardware and their metrics. */
export { diskHandlers } from './disks.ts'
export { hardwareProfileHandlers } from './hardware-profiles.ts'
export { coordinatorHandlers, type MetricsApiOptions, metricsHandlers } from './metrics.ts'
export { nodeHandlers } from './nodes.ts'
export { fencerHandlers } from './power.ts'

/** Cluster-wide services: status, tokens, sign-in, events and operations. */
export { type ClusterApiOptions, clusterHandlers } from './cluster.ts'
export { eventHandlers } from './events.ts'
export { operationHandlers } from './operations.ts'

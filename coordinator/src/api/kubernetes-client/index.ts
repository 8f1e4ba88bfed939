/** Sends requests to the Kubernetes layer, for data that only Kubernetes has. */
export * from './connections.ts'

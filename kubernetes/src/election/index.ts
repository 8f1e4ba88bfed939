/** Leader election between replicas of the layer, on a Kubernetes Lease. */
export * from './lease.ts'

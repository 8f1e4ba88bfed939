/** Elects a leader among the replicas of keelson-kubernetes, using a Kubernetes Lease. */
export * from './lease.ts'

/** The etcd store and leader election, for highly available coordinators. */
export { createEtcdClient, type EtcdOptions } from './client.ts'
export { defragmentNext } from './defragment.ts'
export { findLeader } from './election.ts'
export { createSharedStore, type OwnedStore, type SharedStore } from './leader-store.ts'
export { DEFAULT_LEASE_MS } from './lease-length.ts'
export { checkOneCluster } from './members.ts'
export { register } from './registry.ts'
export type { RecordCopier } from './standby-copy.ts'

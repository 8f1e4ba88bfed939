/** The etcd store and leader election, for highly available coordinators. */
export { createEtcdClient, type EtcdOptions } from './client.ts'
export { findLeader } from './election.ts'
export { type OwnedStore, type SharedStore, shareStore } from './leader-store.ts'
export { checkOneCluster } from './members.ts'
export { register } from './registry.ts'
export type { Copier } from './replica.ts'

/** Persistent storage of the cluster state: the `Store` interface, its engines and backups. */
export * from './backup.ts'
export type { RecordCopier } from './etcd/index.ts'
export {
  checkOneCluster,
  createEtcdClient,
  createSharedStore,
  DEFAULT_LEASE_MS,
  defragmentNext,
  type EtcdOptions,
  findLeader,
  type OwnedStore,
  register,
  type SharedStore,
} from './etcd/index.ts'
export * from './lmdb/index.ts'
export * from './memory.ts'
export * from './store.ts'

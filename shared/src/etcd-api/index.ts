/** The generated etcd protocol, used only by the coordinator's store. */
export * from '../gen/etcd/etcd.ts'

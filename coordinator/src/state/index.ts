/**
 * The in-memory cluster state: records, tables, indexes and invariants. Pure: no clock, randomness
 * or I/O.
 */
export * from './advance-reservations.ts'
export * from './amounts.ts'
export * from './boot-change.ts'
export { boundEngine, needsLibvirt } from './bound-engine.ts'
export * from './cluster-state.ts'
export * from './copies.ts'
export * from './copy-bytes.ts'
export * from './disk-import.ts'
export * from './draft.ts'
export * from './dual-primary.ts'
export * from './events.ts'
export * from './fair-share.ts'
export * from './foreign-volumes.ts'
export * from './held-compute.ts'
export * from './history-hold.ts'
export * from './invariants.ts'
export type { Change } from './journal.ts'
export * from './local-access.ts'
export { type NetworkAllocations, type Port, tunnelAddressOf } from './network-index.ts'
export type { NodeIndex, PoolCandidate } from './node-index.ts'
export * from './node-record.ts'
export * from './oidc.ts'
export * from './positions.ts'
export * from './quorum.ts'
export * from './records.ts'
export * from './replicas.ts'
export * from './replication.ts'
export * from './retired-replicas.ts'
export * from './room-for-target.ts'
export * from './schema-versions.ts'
export * from './sector-size.ts'
export * from './selections.ts'
export { createTable, lowerBound, type ReadonlyTable } from './table.ts'
export * from './temporary-volumes.ts'
export {
  backupBytes,
  computeUsedByVm,
  imageBytes,
  incomingClassOf,
  ownResourceUsage,
  quotaUsedByRecord,
  type RecordUsage,
  totalOwnUsage,
  unusedNamespaceGrant,
} from './tenant-index.ts'
export * from './tenant-restrictions.ts'
export * from './tenant-suspension.ts'
export * from './vm-engine.ts'
export * from './vm-record.ts'

/** Domain types and status helpers for pools, volumes, snapshots and DRBD replication. */

export * from './backup.ts'
export * from './image.ts'
export * from './pool.ts'
export * from './refused-peer.ts'
export * from './replication.ts'
export * from './snapshot.ts'
export * from './sole-copy.ts'
export * from './transfer.ts'
export * from './volume.ts'

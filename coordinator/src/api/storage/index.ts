/** Services for pools, volumes, snapshots, replication and images. */
export { backupHandlers, backupTargetHandlers } from './backups.ts'
export { exportFileHandlers, exportHandlers } from './exports.ts'
export {
  type ImageApiOptions,
  imageFileHandlers,
  imageHandlers,
  uploadCopyHandlers,
} from './images.ts'
export { poolHandlers } from './pools.ts'
export { replicationHandlers } from './replication.ts'
export { scheduleHandlers } from './schedules.ts'
export { snapshotHandlers } from './snapshots.ts'
export { volumeHandlers } from './volumes.ts'

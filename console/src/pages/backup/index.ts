/** Backups, their targets and schedules, and the backup status of VMs and volumes. */
export { Backups } from './backups.tsx'
export { BackupStatus } from './coverage.tsx'
export { Schedules } from './schedules.tsx'
export { AppBackups, VmBackups, VolumeBackups } from './source-backups.tsx'
export { BackupTargets } from './targets.tsx'

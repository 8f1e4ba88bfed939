/** Backups of the cluster state in a backup target. */
export { downloadClusterBackup, printClusterBackups } from './download.ts'
export { type ClusterBackupJob, uploadClusterBackup } from './upload.ts'

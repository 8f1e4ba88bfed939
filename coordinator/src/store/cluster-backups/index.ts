/**
 * Uploads, lists and downloads backups of the cluster state in a backup target (S3 or a directory).
 */
export { downloadClusterBackup, downloadKubernetesBackup, printClusterBackups } from './download.ts'
export * from './image-files.ts'
export { startRestServer } from './rest-server.ts'
export { type ClusterBackupJob, uploadClusterBackup, uploadKubernetesBackup } from './upload.ts'

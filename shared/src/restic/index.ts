/**
 * Reads and writes the restic repositories in a backup target (S3 or a directory). Works with
 * restic 0.14 and later.
 */
export { BackupError } from './errors.ts'
export * from './repository.ts'
export { isTarget, listTarget, requireTarget } from './target.ts'

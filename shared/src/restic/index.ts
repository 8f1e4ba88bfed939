/** restic repositories in a backup target. Works with restic 0.14 and later. */
export { BackupError } from './errors.ts'
export * from './repository.ts'
export { isTarget, listTarget, requireTarget } from './target.ts'

/**
 * Reads and writes the restic repositories in a backup target (S3 or a directory). Works with
 * restic 0.14 and later.
 */
export { stallTimeMs } from './command.ts'
export { BackupError, isFailure } from './errors.ts'
export * from './inspect.ts'
export type { ReadDepth } from './read-plan.ts'
export * from './reader/index.ts'
export {
  callThrough,
  type FileCall,
  RELAY_CHUNK_BYTES,
  type ReachedTarget,
  type RelayMessage,
} from './relayed-files.ts'
export * from './repair.ts'
export * from './repository.ts'
export { serveFileRequest } from './serve-files.ts'
export {
  deleteFile,
  hashFile,
  isLocalDirectory,
  isTarget,
  listFiles,
  listTarget,
  requireTarget,
  targetBytes,
  writeFile,
} from './target.ts'

/**
 * Reads a restic repository without restic, in ranges and in parallel. It never writes. Directory
 * targets are read with this process's I/O threads, so use it in a process of its own.
 */
export type { StoredFile } from './file.ts'
export { openReader, type RepositoryReader } from './repository.ts'

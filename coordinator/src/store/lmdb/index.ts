/** The embedded LMDB store of a single coordinator. */
export { filesystemFreeBytes } from './file.ts'
export * from './lmdb.ts'

/** The embedded LMDB store of a single coordinator. */
export * from './lmdb.ts'

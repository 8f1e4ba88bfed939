/** Keeps the encrypted commit log that the leader sends, so that a lost store can be recovered. */
export * from './disk.ts'
export * from './memory-disk.ts'
export * from './transport.ts'

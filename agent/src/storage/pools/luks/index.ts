/** Encryption at rest: LUKS2 between a pool and its disks, unlocked by clevis. */
export { createPoolKeys, type PoolKeys } from './pool-keys.ts'
export { withEncryption } from './pools.ts'

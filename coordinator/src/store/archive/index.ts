/**
 * The archived commit log: writes its encrypted checkpoints and transactions, and replays the
 * archives of the nodes after the store was lost. `nodes/archive` sends the log to the nodes.
 */
export { type ArchiveKey, formatArchiveKey, parseArchiveKey } from '@keelson/shared/archive'
export * from './checkpoint.ts'
export * from './directory.ts'
export * from './key.ts'
export * from './replay.ts'
export { createSealer, type Sealer } from './sealing.ts'
export * from './tail.ts'

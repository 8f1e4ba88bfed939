/** Sends the commit log to the nodes that keep it, and holds orders back until they have it. */
export * from './archiver.ts'
export { chooseKeepers } from './keepers.ts'
export * from './sessions.ts'
export type { ArchiveHealth } from './status.ts'

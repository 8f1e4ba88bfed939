/** Live migration: its planner, both ends, and the proxy between their libvirt daemons. */
export { createIncomingMigrations, type ExpectedVm, type IncomingMigrations } from './incoming.ts'
export { createOutgoingMigrations, type OutgoingMigrations } from './outgoing.ts'
export { planMigration } from './plan.ts'
export { MIGRATION_SOCKETS, type MigrationSockets } from './sockets.ts'
export { openTlsDirectory } from './tls-directory.ts'

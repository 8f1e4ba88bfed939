/**
 * Installs and changes coordinators and etcd members over SSH. Each procedure derives its remaining
 * steps from the servers, so an interrupted one continues when it is repeated.
 */

export * from './ca-rotation.ts'
export * from './checks.ts'
export * from './etcd-config.ts'
export * from './etcd-members.ts'
export * from './fencer-upgrade.ts'
export * from './inspect.ts'
export * from './layout.ts'
export * from './migration.ts'
export * from './recovery.ts'
export * from './release.ts'
export * from './removal.ts'
export * from './restore.ts'
export * from './restore-input.ts'
export * from './restore-targets.ts'
export * from './services.ts'
export * from './set-up.ts'
export * from './state-backups.ts'
export * from './status.ts'
export * from './upgrade.ts'

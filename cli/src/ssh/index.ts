/**
 * Manages servers over SSH: inspects and reboots them, and installs, upgrades or removes the agent.
 */
export * from './address.ts'
export * from './agent-files.ts'
export * from './artifact.ts'
export * from './connect.ts'
export * from './enrollment-steps.ts'
export * from './known-hosts.ts'
export * from './next-kernel.ts'
export * from './packages.ts'
export * from './packed-agent.ts'
export * from './preflight.ts'
export * from './reboot.ts'
export * from './removal.ts'
export * from './state-backups.ts'
export * from './survey.ts'

/**
 * Hosts and guests for tests, with real daemons: each is a network namespace, and a host has an
 * Open vSwitch and an agent's room for networks of its own.
 */
export * from './guests.ts'
export * from './hosts.ts'
export * from './items.ts'
export * from './tenants.ts'

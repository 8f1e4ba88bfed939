/**
 * Test nodes and guests with real OVN daemons. Each is a network namespace, and each node has its
 * own Open vSwitch and OVN driver.
 */
export * from './guests.ts'
export * from './items.ts'
export * from './nodes.ts'
export * from './tenants.ts'

/**
 * Forwarding of agent sessions. A standby coordinator holds the connections and relays their bytes
 * to the leader over one stream. Only the leader authenticates agents.
 */
export * from './leader.ts'
export * from './standby.ts'

/**
 * Hosts on standbys. A standby holds their connections and is a port of the leader: what is said
 * passes as bytes, all sessions in one call, and the leader alone says who may speak.
 */
export * from './leader.ts'
export * from './standby.ts'

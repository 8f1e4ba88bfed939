/**
 * Direct mTLS connections between agents, without the coordinator. Each side authenticates with its
 * node certificate.
 */

export type { PeerCredentials } from './authentication.ts'
export * from './client.ts'
export * from './listener.ts'
export * from './splice.ts'

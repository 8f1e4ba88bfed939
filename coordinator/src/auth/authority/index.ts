/**
 * The cluster CA in a running coordinator: its keys, and which nodes and clients have followed its
 * rotation.
 */
export * from './client-trust.ts'
export * from './derived-secrets.ts'
export * from './keyring.ts'
export * from './node-sessions.ts'

/** The cluster CA in a running coordinator: its keys, and who has followed its rotation. */
export * from './client-trust.ts'
export * from './derived-secrets.ts'
export * from './keyring.ts'
export * from './node-sessions.ts'

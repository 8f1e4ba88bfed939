/** The node's identity in the cluster: enrollment, certificate storage and renewal. */
export * from './credentials.ts'
export * from './identity.ts'
export * from './join-token.ts'

/**
 * Hosts of a cluster that speak with each other, without a coordinator between them: encrypted, and
 * each side proves by its certificate which host it is.
 */

export type { Proof } from './authentication.ts'
export * from './client.ts'
export * from './listener.ts'
export * from './splice.ts'

/**
 * Hosts of a cluster that speak with each other, without a coordinator between them: encrypted, and
 * each side proves by its certificate which host it is.
 */
export * from './call.ts'
export * from './door.ts'
export * from './join.ts'
export type { Proof } from './proof.ts'

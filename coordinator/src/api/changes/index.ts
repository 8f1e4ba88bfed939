/** What all changing methods share: preconditions, update masks and idempotency keys. */
export { withIdempotencyKeys } from './idempotency.ts'
export { withPreconditions } from './preconditions.ts'

/** Agent sessions: receives reports and sends desired states. */
export { type Console, createConsoles } from './consoles.ts'
export { deriveDesiredState, heldDeletions } from './desired-state.ts'
export * from './dispatcher.ts'
export { expiredProtections } from './protection-expiry.ts'

/** Agent sessions: receives reports and sends desired states. */
export { type Console, createConsoles } from './consoles.ts'
export { deriveDesiredState } from './desired-state.ts'
export * from './dispatcher.ts'
export { sealPosition } from './position-seal.ts'
export type { AgentLink } from './session.ts'

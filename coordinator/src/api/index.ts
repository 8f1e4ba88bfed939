/** The public API and the agents' services on one server: who, decode, submit, encode. */

export { certificateOwner } from './agents/index.ts'
export { createRateLimit, createRecorder, forwardingHeaders, intercepted } from './audit/index.ts'
export { BOOT_ID, type LocatedControlPlane, locateControlPlane } from './control-plane.ts'
export type { Health } from './health.ts'
export { serveApi } from './serve.ts'
export type { CurrentTerm, Term } from './term.ts'

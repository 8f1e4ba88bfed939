/**
 * The public API and the agent services. Handlers authorize, decode, submit a command and encode
 * the response.
 */

export { certificateOwner } from './agents/index.ts'
export {
  clientAddress,
  createAnonymousLimit,
  createRateLimit,
  createRecorder,
  createTenantScheduler,
  forwardingHeaders,
  withInterceptors,
} from './audit/index.ts'
export { withIdempotencyKeys } from './changes/index.ts'
export {
  type LocatedControlPlane,
  locateControlPlane,
  readBootId,
  readControlPlane,
} from './control-plane.ts'
export * from './findings.ts'
export type { Health } from './health.ts'
export { createRequestScreen } from './request-limits.ts'
export { serveApi } from './serve.ts'
export type { CurrentTerm, Term } from './term.ts'

/** The OpenID Connect client. It keeps no state between calls. */
export type { Person } from './claims.ts'
export { openFlow, sealFlow } from './flow-token.ts'
export { createSignInLimit } from './limit.ts'

/** Loads the client library on first use, so that it does not slow down startup. */
export function loadOidcClient(): Promise<typeof import('./client.ts')> {
  return import('./client.ts')
}

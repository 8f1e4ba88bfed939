/** Types for restricting a request to a tenant's scope. */
import type { StateView } from '../../state/index.ts'

/** A tenant, with its view of the state and the full state. */
export interface TenantScope {
  readonly tenant: string
  /** What it sees. */
  readonly part: StateView
  readonly whole: StateView
}

/** Returns the request to execute, or raises if it exceeds the tenant's scope. */
export type RequestGuard<Request> = (request: Request, reach: TenantScope) => Request

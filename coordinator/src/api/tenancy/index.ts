/** Tenant isolation in the API: allowed methods, visible resources and redacted responses. */
export { DECLARED_FIELDS, type FieldTable, mergeFields } from './declarations.ts'
export { type Batch, eachHeld, heldToTenants } from './guard.ts'
export type { Message } from './references.ts'
export { isForTenants, RULES } from './rules.ts'
export { asSeen, tenantOf } from './view.ts'

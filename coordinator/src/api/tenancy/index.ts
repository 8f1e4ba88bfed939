/** Tokens of tenants: what they may call, what they see, and what they are told. */
export { DECLARED_FIELDS, type FieldTable, mergeFields } from './declarations.ts'
export { type Batch, eachHeld, heldToTenants } from './guard.ts'
export type { Message } from './references.ts'
export { isForTenants, RULES } from './rules.ts'
export { asSeen, tenantOf } from './view.ts'

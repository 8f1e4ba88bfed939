/** Tenant isolation in the API: allowed methods, visible resources and redacted responses. */
export { DECLARED_FIELDS, type FieldTable, mergeFields } from './declarations.ts'
export { type Batch, guardBatchItems, withTenantGuards } from './guard.ts'
export type { Message } from './references.ts'
export { isForTenants, RULES } from './rules.ts'
export { readOnlyError } from './suspension.ts'
export { tenantOf, withTenantView } from './view.ts'

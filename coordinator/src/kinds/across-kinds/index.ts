/** Commands and rules that span resource kinds, such as labels, owners and a node's removal. */
export { canonicalSpec } from './canonical-spec.ts'
export { describeImplicitTenant, implicitTenants, missingTenants } from './implicit-tenants.ts'
export { findResource } from './labels.ts'
export { MAX_REPORT_ITEMS } from './observed.ts'
export * from './ownership.ts'
export { VALIDATED_KINDS, whyInvalid } from './stored-rules.ts'

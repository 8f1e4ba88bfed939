/**
 * Builds and installs the CRDs, and writes the status, of the kinds that have the same API group,
 * names and fields as Cozystack's.
 */
export * from './closed-apps.ts'
export * from './definition.ts'
export * from './group-owner.ts'
export * from './install.ts'
export * from './policy.ts'
export * from './status.ts'
export * from './warnings.ts'

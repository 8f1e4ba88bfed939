/** Common code for Cozystack-compatible kinds, which have the same API group, names and fields. */
export * from './definition.ts'
export * from './group-owner.ts'
export * from './install.ts'
export * from './policy.ts'
export * from './status.ts'

/** What all resources have in common, and how a kind of them is shown. */

export * from './cidr.ts'
export * from './definition.ts'
export * from './kind.ts'
export * from './meta.ts'

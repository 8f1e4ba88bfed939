/** Definition types and views shared by all resource kinds in the CLI. */

export * from './cidr.ts'
export * from './definition.ts'
export * from './kind.ts'
export * from './meta.ts'
export * from './timestamped-name.ts'

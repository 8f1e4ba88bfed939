/** Declarative forms: fields, validation, option lists and the equivalent CLI command. */
export * from './command.ts'
export * from './common-fields.ts'
export * from './field.ts'
export * from './fields.tsx'
export * from './options.ts'
export * from './random-key.ts'
export * from './values.ts'

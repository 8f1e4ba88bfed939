/** Declarative forms: fields, validation and option lists. */
export { sizeValue } from '../commands/index.ts'
export * from './common-fields.ts'
export * from './field.ts'
export * from './fields.tsx'
export * from './options.ts'
export * from './random-key.ts'
export * from './values.ts'

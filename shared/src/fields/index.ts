/**
 * Validates user input against the API's protobuf descriptors. It is slow to load, so import it
 * lazily.
 */
export { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
export { descriptors, requestTypeOf, typeOf } from './contract.ts'
export * from './fields.ts'
export * from './path.ts'
export * from './unquoted.ts'

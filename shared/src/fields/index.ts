/** What a person wrote, held to the contract's fields. Loading it takes long: import it late. */
export { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
export { typeOf } from './contract.ts'
export * from './fields.ts'
export * from './path.ts'

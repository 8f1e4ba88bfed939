/** Codecs between protobuf messages and domain types. */
// Most codecs are generated; this module has their building blocks and the remaining codecs.
export * from '../gen/codec/index.ts'
export {
  storageClassCodec as classCodec,
  storageClassSpecCodec as classSpecCodec,
  storagePoolCodec as poolCodec,
  storagePoolSpecCodec as poolSpecCodec,
} from '../gen/codec/index.ts'
export * from './hardware.ts'
export * from './hardware-profile.ts'
export * from './record.ts'
export * from './session.ts'
export * from './value.ts'
export * from './what-if.ts'
export * from './words.ts'

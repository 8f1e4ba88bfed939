/** Converts hardware profiles between protobuf and domain types. */
import { objectMetaCodec } from '../gen/codec/common.ts'
import type * as pb from '../gen/keelson/v1/hardware_profile.ts'
import type { HardwareProfile, HardwareProfileSpec } from '../model/index.ts'
import { type Codec, invalid, record, required } from './record.ts'

/**
 * Passes the spec through unchanged: code that accepts it from a user validates it against the
 * schema.
 */
export const profileSpecCodec: Codec<pb.HardwareProfile['spec'], HardwareProfileSpec> = {
  read: (value, path) => value ?? invalid(path, 'is missing'),
  write: (value) => ({ ...value }),
}

export const hardwareProfileCodec = record<pb.HardwareProfile, HardwareProfile>({
  meta: required(objectMetaCodec),
  spec: profileSpecCodec,
})

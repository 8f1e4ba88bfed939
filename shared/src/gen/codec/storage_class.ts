// Made of keelson/v1/storage_class.proto by `make gen`.
import type * as model from '../model/storage_class.ts'
import type * as pb from '../keelson/v1/storage_class.ts'
import * as to from '../../codec/record.ts'
import * as words from '../../codec/words.ts'
import { storagePoolKindCodec } from './storage_pool.ts'
import { replicationPolicyCodec } from './replication.ts'
import { objectMetaCodec } from './common.ts'

export const failureDomainModeCodec = to.defaulting(to.oneOf<pb.FailureDomainMode, model.FailureDomainMode>({ 1: 'Different', 2: 'PreferDifferent', 3: 'Same' }), 0, 'PreferDifferent')

export const volumeAccessCodec = to.oneOf<pb.VolumeAccess, model.VolumeAccess>({ 1: 'Local', 2: 'Remote' })

export const diskLimitsCodec = to.record<pb.DiskLimits, model.DiskLimits>({
  iops: to.number,
  bytesPerSecond: to.int64,
})

export const storageClassSpecCodec = to.record<pb.StorageClassSpec, model.StorageClassSpec>({
  replicas: to.number,
  pool: to.text,
  poolKinds: to.list(storagePoolKindCodec),
  poolSelector: to.text,
  failureDomain: to.text,
  failureDomainMode: failureDomainModeCodec,
  replication: to.optional(replicationPolicyCodec),
  filesystem: to.unless('', words.filesystem),
  vmDiskLimits: to.optional(diskLimitsCodec),
  encrypted: to.optional(to.bool),
  access: to.optional(volumeAccessCodec),
})

export const storageClassCodec = to.record<pb.StorageClass, model.StorageClass>({
  meta: to.required(objectMetaCodec),
  spec: to.required(storageClassSpecCodec),
})

// Made of keelson/v1/storage_pool.proto by `make gen`.
import type * as model from '../model/storage_pool.ts'
import type * as pb from '../keelson/v1/storage_pool.ts'
import * as to from '../../codec/record.ts'
import { conditionCodec, objectMetaCodec } from './common.ts'

export const storagePoolKindCodec = to.oneOf<pb.StoragePoolKind, model.StoragePoolKind>({ 1: 'LVM', 2: 'LVM_THIN', 3: 'ZFS', 4: 'ZFS_THIN', 5: 'FILE', 6: 'FILE_THIN' })

export const storagePoolPhaseCodec = to.oneOf<pb.StoragePoolPhase, model.StoragePoolPhase>({ 1: 'Pending', 2: 'Ready', 3: 'Failed', 4: 'Deleting' })

export const tangServerCodec = to.record<pb.TangServer, model.TangServer>({
  url: to.text,
  thumbprint: to.text,
})

export const poolEncryptionCodec = to.record<pb.PoolEncryption, model.PoolEncryption>({
  tpm: to.bool,
  tang: to.list(tangServerCodec),
})

export const storagePoolSpecCodec = to.record<pb.StoragePoolSpec, model.StoragePoolSpec>({
  node: to.text,
  kind: storagePoolKindCodec,
  path: to.text,
  overcommitPercent: to.number,
  disks: to.unlessEmpty(to.texts),
  wipe: to.unless(false, to.bool),
  cordoned: to.unless(false, to.bool),
  encryption: to.optional(poolEncryptionCodec),
})

export const spaceSampleCodec = to.record<pb.SpaceSample, model.SpaceSample>({
  time: to.time,
  freeBytes: to.int64,
})

export const storagePoolStatusCodec = to.record<pb.StoragePoolStatus, model.StoragePoolStatus>({
  phase: storagePoolPhaseCodec,
  conditions: to.list(conditionCodec),
  totalBytes: to.int64,
  freeBytes: to.int64,
  promisedBytes: to.int64,
  replicaCount: to.number,
  reflink: to.bool,
  foreignFiles: to.texts,
  metadataTotalBytes: to.unless(0n, to.int64),
  metadataFreeBytes: to.unless(0n, to.int64),
  closed: to.unless('', to.text),
  unzeroed: to.unless(false, to.bool),
  earlierSpace: to.unlessEmpty(to.list(spaceSampleCodec)),
  availableBytes: to.optional(to.int64),
  recoveryKeyShownAt: to.optional(to.time),
  wearPercent: to.optional(to.number),
  nodeOffline: to.optional(to.bool),
  overcommitChosen: to.optional(to.bool),
  sectorBytes: to.optional(to.number),
})

export const storagePoolCodec = to.record<pb.StoragePool, model.StoragePool>({
  meta: to.required(objectMetaCodec),
  spec: to.required(storagePoolSpecCodec),
  status: to.required(storagePoolStatusCodec),
})

export const diskPlanCodec = to.record<pb.DiskPlan, model.DiskPlan>({
  disk: to.text,
  description: to.text,
  sizeBytes: to.int64,
  action: to.text,
  problem: to.text,
})

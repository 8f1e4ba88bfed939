// Made of keelson/v1/volume.proto by `make gen`.
import type * as model from '../model/volume.ts'
import type * as pb from '../keelson/v1/volume.ts'
import * as to from '../../codec/record.ts'
import { placementRulesCodec, replicaRuleCodec } from './placement_demand.ts'
import { replicationStateCodec, tieBreakerModeCodec } from './replication.ts'
import { conditionCodec, objectMetaCodec } from './common.ts'

export const volumePhaseCodec = to.oneOf<pb.VolumePhase, model.VolumePhase>({ 1: 'Pending', 2: 'Ready', 3: 'Degraded', 4: 'Failed', 5: 'Deleting' })

export const replicaRoleCodec = to.oneOf<pb.ReplicaRole, model.ReplicaRole>({ 1: 'Diskful', 2: 'Diskless', 3: 'TieBreaker' })

export const replicaPhaseCodec = to.oneOf<pb.ReplicaPhase, model.ReplicaPhase>({ 1: 'Pending', 2: 'Ready', 3: 'Failed', 4: 'Unknown', 5: 'Deleting' })

export const soleCopyStageCodec = to.oneOf<pb.SoleCopyStage, model.SoleCopyStage>({ 1: 'Alone', 2: 'Ending', 3: 'Guarded' })

export const copyAgeCodec = to.oneOf<pb.CopyAge, model.CopyAge>({ 1: 'Newest', 2: 'Older', 3: 'Undecided', 4: 'Inconsistent' })

export const volumeSpecCodec = to.record<pb.VolumeSpec, model.VolumeSpec>({
  sizeBytes: to.int64,
  storageClass: to.text,
  pool: to.text,
  replicas: to.number,
  nodes: to.texts,
  sourceSnapshot: to.text,
  rules: to.optional(placementRulesCodec),
  replicaRules: to.unlessEmpty(to.list(replicaRuleCodec)),
  tieBreakerMode: to.unless(0, tieBreakerModeCodec),
  image: to.optional(to.text),
  deletionProtection: to.optional(to.bool),
  encrypted: to.optional(to.bool),
})

export const replicaCodec = to.record<pb.Replica, model.Replica>({
  node: to.text,
  pool: to.text,
  role: replicaRoleCodec,
  phase: replicaPhaseCodec,
  devicePath: to.text,
  kernelDevice: to.text,
  allocatedBytes: to.int64,
  sizeBytes: to.int64,
  message: to.text,
  drbdNodeId: to.optional(to.number),
  drbdMinor: to.optional(to.number),
  drbdPort: to.optional(to.number),
  reportedAt: to.optional(to.time),
  replication: to.optional(replicationStateCodec),
})

export const replicaMoveCodec = to.record<pb.ReplicaMove, model.ReplicaMove>({
  fromNode: to.text,
  toNode: to.text,
  operation: to.text,
  offline: to.optional(to.bool),
})

export const attachmentCodec = to.record<pb.Attachment, model.Attachment>({
  node: to.text,
  attachedAt: to.time,
  expiresAt: to.optional(to.time),
  overridesQuorum: to.optional(to.bool),
})

export const volumeRollbackCodec = to.record<pb.VolumeRollback, model.VolumeRollback>({
  snapshot: to.text,
  operation: to.text,
  leavingUid: to.unless('', to.text),
})

export const volumeVerificationCodec = to.record<pb.VolumeVerification, model.VolumeVerification>({
  operation: to.text,
  startedAt: to.time,
  finishedAt: to.optional(to.time),
  outOfSyncBytes: to.int64,
  comparedNodes: to.texts,
})

export const soleCopyCodec = to.record<pb.SoleCopy, model.SoleCopy>({
  node: to.text,
  grantedAt: to.time,
  stage: soleCopyStageCodec,
  remote: to.optional(to.bool),
})

export const volumeStatusCodec = to.record<pb.VolumeStatus, model.VolumeStatus>({
  phase: volumePhaseCodec,
  conditions: to.list(conditionCodec),
  replicas: to.list(replicaCodec),
  actualSizeBytes: to.int64,
  move: to.optional(replicaMoveCodec),
  attachments: to.unlessEmpty(to.list(attachmentCodec)),
  initialized: to.unless(false, to.bool),
  contentUid: to.unless('', to.text),
  rollback: to.optional(volumeRollbackCodec),
  verification: to.optional(volumeVerificationCodec),
  discardingNode: to.unless('', to.text),
  resyncPaused: to.unless(false, to.bool),
  resyncPriority: to.unless(0, to.number),
  filesystem: to.unless('', to.text),
  resyncWaitingNodes: to.unlessEmpty(to.texts),
  soleCopies: to.unlessEmpty(to.list(soleCopyCodec)),
  retiredNodes: to.unlessEmpty(to.texts),
})

export const volumeCodec = to.record<pb.Volume, model.Volume>({
  meta: to.required(objectMetaCodec),
  spec: to.required(volumeSpecCodec),
  status: to.required(volumeStatusCodec),
})

export const foreignCopyCodec = to.record<pb.ForeignCopy, model.ForeignCopy>({
  node: to.text,
  pool: to.text,
  sizeBytes: to.int64,
  allocatedBytes: to.int64,
  age: copyAgeCodec,
  generation: to.text,
  snapshots: to.number,
  holder: to.text,
})

export const foreignVolumeCodec = to.record<pb.ForeignVolume, model.ForeignVolume>({
  uid: to.text,
  name: to.text,
  copies: to.list(foreignCopyCodec),
  doubt: to.text,
  adoptedAs: to.text,
  formerVolume: to.text,
})

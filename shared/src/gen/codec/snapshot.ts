// Made of keelson/v1/snapshot.proto by `make gen`.
import type * as model from '../model/snapshot.ts'
import type * as pb from '../keelson/v1/snapshot.ts'
import * as to from '../../codec/record.ts'
import { conditionCodec, objectMetaCodec } from './common.ts'

export const snapshotPhaseCodec = to.oneOf<pb.SnapshotPhase, model.SnapshotPhase>({ 1: 'Pending', 2: 'Ready', 3: 'Failed', 4: 'Deleting' })

export const snapshotMethodCodec = to.oneOf<pb.SnapshotMethod, model.SnapshotMethod>({ 1: 'Reflink', 2: 'Copy' })

export const snapshotStageCodec = to.oneOf<pb.SnapshotStage, model.SnapshotStage>({ 1: 'Holding', 2: 'Taking', 3: 'Releasing', 4: 'Taken' })

export const snapshotSpecCodec = to.record<pb.SnapshotSpec, model.SnapshotSpec>({
  volume: to.text,
})

export const snapshotReplicaCodec = to.record<pb.SnapshotReplica, model.SnapshotReplica>({
  node: to.text,
  pool: to.text,
  phase: snapshotPhaseCodec,
  method: to.unless(0, snapshotMethodCodec),
  allocatedBytes: to.int64,
  copiedBytes: to.int64,
  message: to.text,
  transferOperation: to.optional(to.text),
})

export const snapshotMomentCodec = to.record<pb.SnapshotMoment, model.SnapshotMoment>({
  uid: to.text,
  stage: snapshotStageCodec,
  snapshots: to.texts,
  heldMs: to.int64Map,
  confirmedNodes: to.unlessEmpty(to.texts),
  replicasEqual: to.optional(to.bool),
  pausedNode: to.optional(to.text),
})

export const snapshotStatusCodec = to.record<pb.SnapshotStatus, model.SnapshotStatus>({
  phase: snapshotPhaseCodec,
  conditions: to.list(conditionCodec),
  replicas: to.list(snapshotReplicaCodec),
  sizeBytes: to.int64,
  moment: to.optional(snapshotMomentCodec),
  contentUid: to.unless('', to.text),
  vmSnapshot: to.optional(to.text),
})

export const snapshotCodec = to.record<pb.Snapshot, model.Snapshot>({
  meta: to.required(objectMetaCodec),
  spec: to.required(snapshotSpecCodec),
  status: to.required(snapshotStatusCodec),
})

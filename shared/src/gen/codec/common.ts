// Made of keelson/v1/common.proto by `make gen`.
import type * as model from '../model/common.ts'
import type * as pb from '../keelson/v1/common.ts'
import * as to from '../../codec/record.ts'

export const conditionStatusCodec = to.oneOf<pb.ConditionStatus, model.ConditionStatus>({ 1: 'True', 2: 'False', 3: 'Unknown' })

export const watchTypeCodec = to.oneOf<pb.WatchType, model.WatchType>({ 1: 'Added', 2: 'Modified', 3: 'Deleted', 4: 'Bookmark' })

export const kubernetesObjectCodec = to.record<pb.KubernetesObject, model.KubernetesObject>({
  kind: to.text,
  namespace: to.text,
  name: to.text,
  uid: to.text,
  manifest: to.optional(to.text),
})

export const objectMetaCodec = to.record<pb.ObjectMeta, model.ObjectMeta>({
  name: to.text,
  uid: to.text,
  tenant: to.optional(to.text),
  labels: to.textMap,
  generation: to.int64,
  resourceVersion: to.int64,
  createdAt: to.time,
  deletionRequestedAt: to.optional(to.time),
  kubernetes: to.optional(kubernetesObjectCodec),
  qualifiedName: to.optional(to.text),
})

export const conditionCodec = to.record<pb.Condition, model.Condition>({
  type: to.text,
  status: conditionStatusCodec,
  reason: to.text,
  message: to.text,
  lastTransitionAt: to.time,
})

export const deletionsCodec = to.record<pb.Deletions, model.Deletions>({
  volumes: to.texts,
  snapshots: to.texts,
})

export const effectCodec = to.record<pb.Effect, model.Effect>({
  subject: to.text,
  message: to.text,
  finding: to.text,
})

export const effectsCodec = to.record<pb.Effects, model.Effects>({
  items: to.list(effectCodec),
})

// Made of keelson/v1/app.proto by `make gen`.
import type * as model from '../model/app.ts'
import type * as pb from '../keelson/v1/app.ts'
import * as to from '../../codec/record.ts'
import { conditionCodec, kubernetesObjectCodec, objectMetaCodec } from './common.ts'

export const appPhaseCodec = to.oneOf<pb.AppPhase, model.AppPhase>({ 1: 'Ready', 2: 'Deleting', 3: 'Progressing', 4: 'Blocked' })

export const componentStateCodec = to.oneOf<pb.ComponentState, model.ComponentState>({ 1: 'Ready', 2: 'Suspended', 3: 'Waiting', 4: 'Starting', 5: 'Failed' })

export const appStatusCodec = to.record<pb.AppStatus, model.AppStatus>({
  phase: appPhaseCodec,
  conditions: to.list(conditionCodec),
  version: to.text,
  storage: to.text,
  lastBackupAt: to.optional(to.time),
  endpoints: to.texts,
  secrets: to.texts,
  objects: to.list(kubernetesObjectCodec),
  testStatus: to.optional(to.text),
  archive: to.optional(to.text),
  recoverableSince: to.optional(to.time),
})

export const appCodec = to.record<pb.App, model.App>({
  meta: to.required(objectMetaCodec),
  spec: to.text,
  status: to.required(appStatusCodec),
})

export const appKindCodec = to.record<pb.AppKind, model.AppKind>({
  kind: to.text,
  description: to.text,
  forTenants: to.bool,
  schema: to.text,
  example: to.text,
})

export const bundleComponentCodec = to.record<pb.BundleComponent, model.BundleComponent>({
  name: to.text,
  namespace: to.text,
  version: to.text,
  state: componentStateCodec,
  message: to.text,
})

export const appSecretEntryCodec = to.record<pb.AppSecretEntry, model.AppSecretEntry>({
  key: to.text,
  value: to.text,
})

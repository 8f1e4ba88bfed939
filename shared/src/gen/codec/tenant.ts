// Made of keelson/v1/tenant.proto by `make gen`.
import type * as model from '../model/tenant.ts'
import type * as pb from '../keelson/v1/tenant.ts'
import * as to from '../../codec/record.ts'
import { conditionCodec, objectMetaCodec } from './common.ts'

export const isolationLevelCodec = to.oneOf<pb.IsolationLevel, model.IsolationLevel>({ 1: 'None', 2: 'Network', 3: 'Host', 4: 'Storage' })

export const tenantPhaseCodec = to.oneOf<pb.TenantPhase, model.TenantPhase>({ 1: 'Active', 2: 'Deleting' })

export const tenantResourcesCodec = to.record<pb.TenantResources, model.TenantResources>({
  cpuMillis: to.optional(to.int64),
  memoryBytes: to.optional(to.int64),
  storageBytes: to.optional(to.int64),
  classStorageBytes: to.int64Map,
  snapshotBytes: to.optional(to.int64),
  virtualMachines: to.optional(to.number),
  volumes: to.optional(to.number),
  snapshots: to.optional(to.number),
  networks: to.optional(to.number),
  devices: to.int64Map,
  extended: to.int64Map,
  outsideAddresses: to.optional(to.number),
  backupBytes: to.optional(to.int64),
  routedPrefixes: to.optional(to.number),
})

export const tenantSpecCodec = to.record<pb.TenantSpec, model.TenantSpec>({
  parent: to.text,
  quota: to.required(tenantResourcesCodec),
  isolationLevel: to.unless(0, isolationLevelCodec),
  nodeSelector: to.text,
  allowedStorageClasses: to.texts,
  maxPriority: to.optional(to.number),
  interfaceLimitBitsPerSecond: to.optional(to.int64),
})

export const kubernetesGrantCodec = to.record<pb.KubernetesGrant, model.KubernetesGrant>({
  granted: to.required(tenantResourcesCodec),
  used: to.required(tenantResourcesCodec),
})

export const heldBackCodec = to.record<pb.HeldBack, model.HeldBack>({
  amounts: to.required(tenantResourcesCodec),
  until: to.time,
})

export const tenantSuspensionCodec = to.record<pb.TenantSuspension, model.TenantSuspension>({
  tenant: to.text,
  since: to.time,
  reason: to.text,
  stopVms: to.bool,
})

export const tenantStatusCodec = to.record<pb.TenantStatus, model.TenantStatus>({
  phase: tenantPhaseCodec,
  conditions: to.list(conditionCodec),
  ancestors: to.texts,
  used: to.required(tenantResourcesCodec),
  usedInTree: to.required(tenantResourcesCodec),
  reservedForChildren: to.required(tenantResourcesCodec),
  available: to.required(tenantResourcesCodec),
  isolationLevel: isolationLevelCodec,
  childCount: to.number,
  kubernetesGrant: to.optional(kubernetesGrantCodec),
  heldBack: to.optional(heldBackCodec),
  suspension: to.optional(tenantSuspensionCodec),
})

export const tenantCodec = to.record<pb.Tenant, model.Tenant>({
  meta: to.required(objectMetaCodec),
  spec: to.required(tenantSpecCodec),
  status: to.required(tenantStatusCodec),
})

export const tenantDeletionPlanCodec = to.record<pb.TenantDeletionPlan, model.TenantDeletionPlan>({
  resources: to.texts,
  resourceCount: to.number,
  keptBackupCount: to.number,
})

export const tenantUsageCodec = to.record<pb.TenantUsage, model.TenantUsage>({
  tenant: to.text,
  day: to.text,
  cpuHours: to.number,
  memoryGibHours: to.number,
  storageGibHours: to.numberMap,
  snapshotGibHours: to.number,
  deviceHours: to.numberMap,
  externalAddressHours: to.optional(to.number),
  backupGibHours: to.optional(to.number),
  sentBytes: to.optional(to.int64),
  receivedBytes: to.optional(to.int64),
  externalSentBytes: to.optional(to.int64),
  externalReceivedBytes: to.optional(to.int64),
  app: to.optional(to.text),
})

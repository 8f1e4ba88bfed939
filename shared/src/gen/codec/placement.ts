// Made of keelson/v1/placement.proto by `make gen`.
import type * as model from '../model/placement.ts'
import type * as pb from '../keelson/v1/placement.ts'
import * as to from '../../codec/record.ts'
import { nodeVerdictCodec, placementReportCodec } from './placement_report.ts'
import { virtualMachineDemandCodec, volumeDemandCodec } from './placement_demand.ts'
import { toleranceCodec } from './cluster.ts'

export const impactKindCodec = to.oneOf<pb.ImpactKind, model.ImpactKind>({ 1: 'Restarts', 2: 'RedundancyReduced', 3: 'RedundancyLost', 4: 'Stops', 5: 'Unavailable', 6: 'DataLost' })

export const guaranteeModeCodec = to.defaulting(to.oneOf<pb.GuaranteeMode, model.GuaranteeMode>({ 1: 'Off', 2: 'Warn', 3: 'Enforce' }), 0, 'Off')

export const moveKindCodec = to.oneOf<pb.MoveKind, model.MoveKind>({ 1: 'Migrate', 2: 'Restart', 3: 'Replica', 4: 'AddReplica' })

export const rebalanceObjectiveCodec = to.defaulting(to.oneOf<pb.RebalanceObjective, model.RebalanceObjective>({ 1: 'Spread', 2: 'Capacity', 3: 'Load', 4: 'Wear' }), 0, 'Spread')

export const rebalancePhaseCodec = to.oneOf<pb.RebalancePhase, model.RebalancePhase>({ 1: 'Running', 2: 'Pausing', 3: 'Paused', 4: 'Done' })

export const movePhaseCodec = to.oneOf<pb.MovePhase, model.MovePhase>({ 1: 'Waiting', 2: 'Running', 3: 'Done', 4: 'Skipped', 5: 'Failed' })

export const policyScopeCodec = to.defaulting(to.oneOf<pb.PolicyScope, model.PolicyScope>({ 1: 'Cluster', 2: 'StorageClass', 3: 'Tenant' }), 0, 'Cluster')

export const missingLabelActionCodec = to.oneOf<pb.MissingLabelAction, model.MissingLabelAction>({ 1: 'Refuse', 2: 'Warn' })

export const filterResultCodec = to.record<pb.FilterResult, model.FilterResult>({
  filter: to.text,
  passed: to.bool,
  reason: to.text,
})

export const whyNotCodec = to.record<pb.WhyNot, model.WhyNot>({
  verdict: to.required(nodeVerdictCodec),
  filters: to.list(filterResultCodec),
  summary: to.text,
})

export const flavorCodec = to.record<pb.Flavor, model.Flavor>({
  name: to.text,
  demand: to.choice({ virtualMachine: virtualMachineDemandCodec, volume: volumeDemandCodec }),
})

export const capacityCountCodec = to.record<pb.CapacityCount, model.CapacityCount>({
  count: to.int64,
  upperBound: to.int64,
  bindingResource: to.text,
  summary: to.text,
})

export const domainCapacityCodec = to.record<pb.DomainCapacity, model.DomainCapacity>({
  domain: to.text,
  capacity: to.required(capacityCountCodec),
})

export const flavorCapacityCodec = to.record<pb.FlavorCapacity, model.FlavorCapacity>({
  flavor: to.text,
  now: to.required(capacityCountCodec),
  withNodeLoss: to.required(capacityCountCodec),
  withDomainLoss: to.required(capacityCountCodec),
  domains: to.list(domainCapacityCodec),
})

export const failureDomainCodec = to.record<pb.FailureDomain, model.FailureDomain>({
  label: to.text,
  value: to.text,
})

export const addNodesCodec = to.record<pb.AddNodes, model.AddNodes>({
  profile: to.text,
  count: to.defaulting(to.number, 0, 1),
  labels: to.textMap,
})

export const placeFlavorCodec = to.record<pb.PlaceFlavor, model.PlaceFlavor>({
  flavor: to.required(flavorCodec),
  count: to.defaulting(to.number, 0, 1),
})

export const impactCodec = to.record<pb.Impact, model.Impact>({
  subject: to.text,
  kind: impactKindCodec,
  reason: to.text,
})

export const impactCountCodec = to.record<pb.ImpactCount, model.ImpactCount>({
  kind: impactKindCodec,
  count: to.number,
})

export const shortageCodec = to.record<pb.Shortage, model.Shortage>({
  resource: to.text,
  where: to.text,
  missing: to.int64,
})

export const moveCodec = to.record<pb.Move, model.Move>({
  number: to.number,
  kind: moveKindCodec,
  subject: to.text,
  fromNode: to.text,
  fromPool: to.text,
  toNode: to.text,
  toPool: to.text,
  copiedBytes: to.int64,
  gain: to.number,
  reason: to.text,
  after: to.numbers,
})

export const guaranteeCodec = to.record<pb.Guarantee, model.Guarantee>({
  failureDomain: to.text,
  losses: to.defaulting(to.number, 0, 1),
  mode: guaranteeModeCodec,
})

export const guaranteeCheckCodec = to.record<pb.GuaranteeCheck, model.GuaranteeCheck>({
  guarantee: to.required(guaranteeCodec),
  domains: to.texts,
  holds: to.bool,
  summary: to.text,
  breaks: to.list(impactCodec),
  breakCount: to.number,
  shortages: to.list(shortageCodec),
  manualFailoverCount: to.optional(to.number),
  unprotectedCount: to.optional(to.number),
  unreplicatedCount: to.optional(to.number),
  forecast: to.optional(toleranceCodec),
})

export const whatIfResultCodec = to.record<pb.WhatIfResult, model.WhatIfResult>({
  summary: to.text,
  impacts: to.list(impactCodec),
  impactCounts: to.list(impactCountCodec),
  shortages: to.list(shortageCodec),
  moves: to.list(moveCodec),
  moveCount: to.number,
  copiedBytes: to.int64,
  brokenGuarantees: to.list(guaranteeCheckCodec),
  report: to.optional(placementReportCodec),
  forecast: to.optional(toleranceCodec),
})

export const rebalancePlanCodec = to.record<pb.RebalancePlan, model.RebalancePlan>({
  id: to.text,
  objective: rebalanceObjectiveCodec,
  moves: to.list(moveCodec),
  copiedBytes: to.int64,
  imbalanceBefore: to.number,
  imbalanceAfter: to.number,
  summary: to.text,
  resourceVersion: to.int64,
  expiresAt: to.optional(to.time),
})

export const bandwidthWindowCodec = to.record<pb.BandwidthWindow, model.BandwidthWindow>({
  startMinute: to.number,
  endMinute: to.number,
  bandwidthBytesPerSecond: to.int64,
})

export const rebalanceLimitsCodec = to.record<pb.RebalanceLimits, model.RebalanceLimits>({
  movesPerNode: to.number,
  movesPerDomain: to.number,
  failureDomain: to.text,
  bandwidthBytesPerSecond: to.int64,
  windows: to.list(bandwidthWindowCodec),
})

export const moveStatusCodec = to.record<pb.MoveStatus, model.MoveStatus>({
  number: to.number,
  phase: movePhaseCodec,
  copiedBytes: to.int64,
  message: to.text,
})

export const rebalanceCodec = to.record<pb.Rebalance, model.Rebalance>({
  operation: to.text,
  plan: to.required(rebalancePlanCodec),
  phase: rebalancePhaseCodec,
  limits: to.required(rebalanceLimitsCodec),
  moves: to.list(moveStatusCodec),
})

export const placementPolicyCodec = to.record<pb.PlacementPolicy, model.PlacementPolicy>({
  scope: policyScopeCodec,
  name: to.text,
  version: to.int64,
  updatedAt: to.optional(to.time),
  weights: to.numberMap,
  guarantees: to.list(guaranteeCodec),
  cpuOvercommitPercent: to.optional(to.number),
  minFreeDataPercent: to.optional(to.number),
  minFreeMetadataPercent: to.optional(to.number),
  maxWearPercent: to.optional(to.number),
  missingLabelAction: to.unless(0, missingLabelActionCodec),
  rebalanceLimits: to.optional(rebalanceLimitsCodec),
})

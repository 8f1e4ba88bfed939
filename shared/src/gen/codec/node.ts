// Made of keelson/v1/node.proto by `make gen`.
import type * as model from '../model/node.ts'
import type * as pb from '../keelson/v1/node.ts'
import * as to from '../../codec/record.ts'
import * as words from '../../codec/words.ts'
import { conditionCodec, objectMetaCodec } from './common.ts'
import { nodeReplicationCodec } from './replication.ts'

export const nodePhaseCodec = to.oneOf<pb.NodePhase, model.NodePhase>({ 1: 'Pending', 2: 'Online', 3: 'Offline' })

export const nodePowerStateCodec = to.oneOf<pb.NodePowerState, model.NodePowerState>({ 1: 'Unknown', 2: 'On', 3: 'Off' })

export const nodePowerActionCodec = to.oneOf<pb.NodePowerAction, model.NodePowerAction>({ 1: 'On', 2: 'Off', 3: 'Cycle' })

export const taintCodec = to.record<pb.Taint, model.Taint>({
  key: to.text,
  value: to.text,
  effect: words.taintEffect,
})

export const nodeSpecCodec = to.record<pb.NodeSpec, model.NodeSpec>({
  schedulable: to.bool,
  profile: to.text,
  taints: to.unlessEmpty(to.list(taintCodec)),
  witness: to.optional(to.bool),
})

export const nodeResourcesCodec = to.record<pb.NodeResources, model.NodeResources>({
  cpuMillis: to.int64,
  memoryBytes: to.int64,
  storageBytes: to.int64,
})

export const offConfirmationCodec = to.record<pb.OffConfirmation, model.OffConfirmation>({
  confirmedAt: to.time,
  actor: to.text,
  reason: to.text,
  offlineSince: to.time,
})

export const podUseCodec = to.record<pb.PodUse, model.PodUse>({
  cpuMillis: to.int64,
  memoryBytes: to.int64,
})

export const nodePowerCodec = to.record<pb.NodePower, model.NodePower>({
  state: nodePowerStateCodec,
  bmcAddress: to.text,
  fencers: to.texts,
  automatic: to.bool,
  problem: to.text,
  notFencedReason: to.text,
  poweredOnAt: to.optional(to.time),
})

export const nodeHypervisorCodec = to.record<pb.NodeHypervisor, model.NodeHypervisor>({
  accelerator: to.text,
  problem: to.text,
  cpuModels: to.texts,
  cpuFeatures: to.texts,
})

export const nodeStatusCodec = to.record<pb.NodeStatus, model.NodeStatus>({
  phase: nodePhaseCodec,
  conditions: to.list(conditionCodec),
  capacity: to.optional(nodeResourcesCodec),
  allocatable: to.optional(nodeResourcesCodec),
  agentVersion: to.text,
  address: to.text,
  lastSeenAt: to.optional(to.time),
  desiredGeneration: to.int64,
  appliedGeneration: to.int64,
  capabilities: to.texts,
  os: to.text,
  simulated: to.bool,
  bootId: to.text,
  replication: to.optional(nodeReplicationCodec),
  offlineSince: to.optional(to.time),
  confirmedOff: to.optional(offConfirmationCodec),
  podUse: to.optional(podUseCodec),
  transferAddress: to.optional(to.text),
  power: to.optional(nodePowerCodec),
  maintenanceUntil: to.optional(to.time),
  displacedVmUids: to.unlessEmpty(to.texts),
  hypervisor: to.optional(nodeHypervisorCodec),
})

export const nodeCodec = to.record<pb.Node, model.Node>({
  meta: to.required(objectMetaCodec),
  spec: to.required(nodeSpecCodec),
  status: to.required(nodeStatusCodec),
})

export const nodeUseCodec = to.record<pb.NodeUse, model.NodeUse>({
  memory: to.number,
  cpu: to.number,
  poolWritten: to.number,
  poolPromised: to.number,
  memoryBytes: to.int64,
  poolBytes: to.int64,
  promisableBytes: to.int64,
})

export const baySummaryCodec = to.record<pb.BaySummary, model.BaySummary>({
  slot: to.text,
  failing: to.bool,
})

export const nodeSummaryCodec = to.record<pb.NodeSummary, model.NodeSummary>({
  name: to.text,
  phase: nodePhaseCodec,
  schedulable: to.bool,
  trouble: to.text,
  message: to.text,
  use: to.required(nodeUseCodec),
  machineCount: to.number,
  replicaCount: to.number,
  wearPercent: to.optional(to.number),
  inletCelsius: to.optional(to.number),
  powerWatts: to.optional(to.number),
  bays: to.list(baySummaryCodec),
  inMaintenance: to.optional(to.bool),
})

export const domainSummaryCodec = to.record<pb.DomainSummary, model.DomainSummary>({
  domain: to.text,
  nodeCount: to.number,
  offlineCount: to.number,
  troubledCount: to.number,
  use: to.required(nodeUseCodec),
  powerWatts: to.optional(to.number),
  nodes: to.list(nodeSummaryCodec),
})

export const drainStepCodec = to.record<pb.DrainStep, model.DrainStep>({
  subject: to.text,
  toNode: to.text,
  copyBytes: to.int64,
  warning: to.optional(to.text),
})

export const drainBlockerCodec = to.record<pb.DrainBlocker, model.DrainBlocker>({
  subject: to.text,
  reason: to.text,
})

export const maintenanceStepCodec = to.record<pb.MaintenanceStep, model.MaintenanceStep>({
  nodes: to.texts,
  reasons: to.texts,
  exposedVolumes: to.texts,
  copyBytes: to.int64,
  durationMs: to.optional(to.int64),
})

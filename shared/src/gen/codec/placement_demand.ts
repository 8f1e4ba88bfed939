// Made of keelson/v1/placement_demand.proto by `make gen`.
import * as constants from '../../model/index.ts'
import type * as model from '../model/placement_demand.ts'
import type * as pb from '../keelson/v1/placement_demand.ts'
import * as to from '../../codec/record.ts'
import * as words from '../../codec/words.ts'
import { failureDomainModeCodec } from './storage_class.ts'
import { storagePoolKindCodec } from './storage_pool.ts'
import { tieBreakerModeCodec } from './replication.ts'

export const cpuPolicyCodec = to.defaulting(to.oneOf<pb.CpuPolicy, model.CpuPolicy>({ 1: 'Shared', 2: 'Dedicated' }), 0, 'Shared')

export const numaPolicyCodec = to.defaulting(to.oneOf<pb.NumaPolicy, model.NumaPolicy>({ 1: 'Any', 2: 'Single', 3: 'Spread' }), 0, 'Any')

export const confidentialModeCodec = to.oneOf<pb.ConfidentialMode, model.ConfidentialMode>({ 1: 'SEV', 2: 'SEV_ES', 3: 'SEV_SNP', 4: 'TDX' })

export const firmwareCodec = to.oneOf<pb.Firmware, model.Firmware>({ 1: 'Uefi', 2: 'UefiSecureBoot' })

export const guestOsCodec = to.defaulting(to.oneOf<pb.GuestOs, model.GuestOs>({ 1: 'Generic', 2: 'Windows' }), 0, 'Generic')

export const ruleStrengthCodec = to.defaulting(to.oneOf<pb.RuleStrength, model.RuleStrength>({ 1: 'Required', 2: 'Preferred' }), 0, 'Required')

export const ruleRelationCodec = to.oneOf<pb.RuleRelation, model.RuleRelation>({ 1: 'Together', 2: 'Apart' })

export const affinityTargetCodec = to.oneOf<pb.AffinityTarget, model.AffinityTarget>({ 1: 'Volume', 2: 'VirtualMachine', 3: 'Tenant' })

export const volumeLocalityCodec = to.defaulting(to.oneOf<pb.VolumeLocality, model.VolumeLocality>({ 1: 'Preferred', 2: 'Required', 3: 'Ignored' }), 0, 'Preferred')

export const deviceDemandCodec = to.record<pb.DeviceDemand, model.DeviceDemand>({
  resource: to.text,
  pciId: to.text,
  count: to.defaulting(to.number, 0, 1),
})

export const computeDemandCodec = to.record<pb.ComputeDemand, model.ComputeDemand>({
  vcpus: to.number,
  cpuPolicy: cpuPolicyCodec,
  isolateEmulatorThread: to.bool,
  memoryBytes: to.int64,
  hugepageSizeBytes: to.int64,
  numaPolicy: numaPolicyCodec,
  devices: to.list(deviceDemandCodec),
  cpuModel: to.defaulting(to.text, '', 'host-model'),
  cpuFeatures: to.texts,
  architecture: to.defaulting(to.text, '', 'amd64'),
  tpm: to.bool,
  confidentialMode: to.unless(0, confidentialModeCodec),
  headless: to.bool,
  firmware: to.unless(0, firmwareCodec),
  guestOs: to.optional(guestOsCodec),
})

export const tolerationCodec = to.record<pb.Toleration, model.Toleration>({
  key: to.text,
  value: to.optional(to.text),
  effect: to.unless('', words.taintEffect),
})

export const affinityRuleCodec = to.record<pb.AffinityRule, model.AffinityRule>({
  target: affinityTargetCodec,
  names: to.texts,
  labelSelector: to.text,
  relation: ruleRelationCodec,
  failureDomain: to.text,
  strength: ruleStrengthCodec,
  weight: to.defaulting(to.number, 0, 1),
})

export const groupRuleCodec = to.called<pb.GroupRule, model.GroupRule>('maxPerDomain', 'maximumPerDomain', to.record<Omit<pb.GroupRule, 'maxPerDomain'> & Record<'maximumPerDomain', number>, model.GroupRule>({
  name: to.text,
  relation: ruleRelationCodec,
  failureDomain: to.text,
  strength: ruleStrengthCodec,
  maximumPerDomain: to.defaulting(to.number, 0, 1),
}))

export const placementRulesCodec = to.record<pb.PlacementRules, model.PlacementRules>({
  nodeSelector: to.text,
  nodes: to.texts,
  excludedNodes: to.texts,
  tolerations: to.list(tolerationCodec),
  affinities: to.list(affinityRuleCodec),
  groups: to.list(groupRuleCodec),
  pinned: to.bool,
})

export const replicaRuleCodec = to.called<pb.ReplicaRule, model.ReplicaRule>('maxPerDomain', 'maximumPerDomain', to.record<Omit<pb.ReplicaRule, 'maxPerDomain'> & Record<'maximumPerDomain', number>, model.ReplicaRule>({
  failureDomain: to.text,
  mode: failureDomainModeCodec,
  maximumPerDomain: to.defaulting(to.number, 0, 1),
}))

export const volumeDemandCodec = to.record<pb.VolumeDemand, model.VolumeDemand>({
  sizeBytes: to.int64,
  storageClass: to.text,
  pool: to.text,
  poolKinds: to.list(storagePoolKindCodec),
  replicas: to.number,
  rules: to.required(placementRulesCodec, constants.NO_RULES),
  replicaRules: to.list(replicaRuleCodec),
  tieBreakerMode: tieBreakerModeCodec,
  tenant: to.text,
  encrypted: to.optional(to.bool),
})

export const networkReservationCodec = to.record<pb.NetworkReservation, model.NetworkReservation>({
  network: to.text,
  bitsPerSecond: to.int64,
})

export const virtualMachineDemandCodec = to.record<pb.VirtualMachineDemand, model.VirtualMachineDemand>({
  compute: to.required(computeDemandCodec),
  rules: to.required(placementRulesCodec, constants.NO_RULES),
  networks: to.texts,
  volumes: to.texts,
  newVolumes: to.list(volumeDemandCodec),
  volumeLocality: volumeLocalityCodec,
  tenant: to.text,
  networkReservations: to.unlessEmpty(to.list(networkReservationCodec)),
})

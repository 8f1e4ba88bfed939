/**
 * Named placement rules: the filters that exclude nodes and pools, their messages, and preferences.
 */

export {
  type AffinitySubject,
  affinitySubjectId,
  compileAffinityRules,
  findAffinitySubject,
  type PlacedAffinitySubject,
  type PreferredRelation,
  preferredRelations,
  shortLabel,
} from './affinity.ts'
export { assignCpus, assignDevices, assignmentsOn } from './assignments.ts'
export * from './compile-vm.ts'
export { compileVolume, domainRule, volumeRules, withClass } from './compile-volume.ts'
export * from './compiled.ts'
export * from './contradictions.ts'
export * from './copy-space.ts'
export { commonModel, type NodeCpuInfo, nodeCpuInfo, whyCpuModelUnsupported } from './cpu-models.ts'
export { EMULATION_LABEL } from './hypervisor.ts'
export { movableDemandOf } from './local-access.ts'
export { whyMtuTooLarge } from './mtu.ts'
export { linkRule, reachingNodes, SHARED_SWITCH, SWITCH_LABEL, whyUnreachable } from './networks.ts'
export { taintPreferences } from './node-rules.ts'
export * from './numa.ts'
export { sharedVolumeCheck, sharesVolume } from './shared-volumes.ts'
export { restrictToTenantNodes, volumeIsolation } from './tenant-rules.ts'
export { staticVmRules } from './vm-rules.ts'

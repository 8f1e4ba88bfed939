/**
 * Named placement rules: the filters that exclude nodes and pools, their messages, and preferences.
 */

export { assignCpus, assignDevices, assignmentsOn } from './assignments.ts'
export * from './compile-machine.ts'
export { compileVolume, domainRule, volumeRules, withClass } from './compile-volume.ts'
export * from './compiled.ts'
export * from './contradictions.ts'
export { type CpuKnowledge, commonModel, cpuOf, modelObstacle } from './cpu-models.ts'
export { EMULATION_LABEL } from './hypervisor.ts'
export { standingMachineRules } from './machine-rules.ts'
export { whyMtuTooLarge } from './mtu.ts'
export { idOf, neighbourRules, type PlacedThing, shortLabel, type Thing } from './neighbours.ts'
export { linkRule, reachingHosts, SHARED, SWITCH_LABEL, whyUnreachable } from './networks.ts'
export * from './numa.ts'
export { sharedVolumeCheck, sharesVolume } from './shared-volumes.ts'
export { compileTieBreaker, type TieBreakerRequest } from './tie-breaker.ts'

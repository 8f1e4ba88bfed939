/**
 * The scheduler: places VMs and volumes and explains the result. Rules come before preferences.
 * Pure and deterministic.
 */
export * from './balance/index.ts'
export * from './contract.ts'
export * from './explain/index.ts'
export * from './explanation.ts'
export { assignStandbys, type Breach, verifyLoss, wouldBreak } from './guarantee/index.ts'
export { type BrokenRule, brokenVolumeRules } from './judge-volume.ts'
export {
  findVolumePlaces,
  type MachineWanted,
  placeMachine,
  placeMachines,
  placeVolume,
} from './place.ts'
export { brokenRules, checkRules, placeMachineAgain, placeMachineOn } from './place-again.ts'
export * from './policy/index.ts'
export {
  type CompiledMachine,
  type CompiledVolume,
  type CpuKnowledge,
  commonModel,
  compileMachine,
  compileVolume,
  cpuOf,
  EMULATION_LABEL,
  idOf,
  modelObstacle,
  type PlacedThing,
  reachingHosts,
  SHARED,
  SWITCH_LABEL,
  sharedVolumeCheck,
  sharesVolume,
  standingMachineRules,
  type Thing,
  whyMtuTooLarge,
  whyUnreachable,
} from './rules/index.ts'
export * from './standbys.ts'
export { betterTieBreaker, placeTieBreaker } from './tie-breaker.ts'
export {
  bridgeNamed,
  bridgeTo,
  createFleetView,
  demandOfMachine,
  demandOfVolume,
  type FleetView,
  fleetView,
  followState,
  NETWORK_LABEL_PREFIX,
  networkReservations,
  prepareView,
  promisableBytes,
  reservationFor,
} from './view/index.ts'
export * from './warnings.ts'
export {
  type CapacityQuestion,
  checkGuarantee,
  createFlavorCounter,
  placedRules,
  playSteps,
  worldOfView,
} from './whatif/index.ts'

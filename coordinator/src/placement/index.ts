/**
 * The scheduler: places VMs and volumes and explains the result. Rules come before preferences.
 * Pure and deterministic.
 */

export * from './explain/index.ts'
export * from './explanation.ts'
export * from './failover-nodes.ts'
export { verifyLoss } from './guarantee/index.ts'
export {
  findVolumePlaces,
  placeVm,
  placeVms,
  placeVolume,
  summaryReport,
  type VmToPlace,
} from './place.ts'
export * from './pod-memory.ts'
export * from './policy/index.ts'
export * from './rebalance-plan/index.ts'
export {
  brokenRules,
  checkRules,
  rescheduleFailedVm,
  rescheduleVm,
  rescheduleVmOn,
} from './reschedule.ts'
export {
  commonModel,
  compileVm,
  copyReserveBytes,
  EMULATION_LABEL,
  type NodeCpuInfo,
  nodeCpuInfo,
  reachingNodes,
  SHARED_SWITCH,
  SWITCH_LABEL,
  sharedVolumeCheck,
  sharesVolume,
  spareCopyBytes,
  staticVmRules,
  whyCopyDoesNotFit,
  whyCpuModelUnsupported,
  whyMtuTooLarge,
  whyUnreachable,
} from './rules/index.ts'
export * from './types.ts'
export {
  bridgeNamed,
  bridgeTo,
  catchUpFleetView,
  createFleetView,
  demandOfVm,
  demandOfVolume,
  type FleetView,
  fleetView,
  NETWORK_LABEL_PREFIX,
  networkReservations,
  prepareView,
  provisionableBytes,
  reservationFor,
} from './view/index.ts'
export { brokenTenantRule, brokenVolumeRules } from './volume-compliance.ts'
export * from './warnings.ts'
export {
  buildClusterModel,
  type CapacityQuery,
  checkGuarantee,
  createFlavorCounter,
  newNodes,
  placedRules,
  simulateSteps,
  withImpacts,
} from './whatif/index.ts'

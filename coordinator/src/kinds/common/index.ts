/** Command types, lookups and error helpers that all resource types share. */
export * from './admission.ts'
export { assignmentSubject } from './assignment.ts'
export * from './command.ts'
export * from './ids.ts'
export * from './item-size.ts'
export {
  currentOffConfirmation,
  findNode,
  findPool,
  findSnapshot,
  findVm,
  findVolume,
  isOnline,
  requireFound,
} from './lookup.ts'
export type { OnFault, TrackedOnNodes } from './on-nodes.ts'
export { notPlaceable } from './refuse.ts'
export { operationOfRequest } from './request-id.ts'
export { admitPlacementRules, admitReplicaRules, refuseField, withFieldPath } from './rules.ts'
export * from './tenancy.ts'

/**
 * Sends resources to nodes and records the nodes' reports, for every kind that declares `onNodes`.
 */
export { TRACKED_KINDS } from './declarations.ts'
export { desiredItems } from './desired.ts'
export { recordItems, removeDirectAssignments, removeOneTrackedAssignment } from './reports.ts'
export {
  type AssignmentKey,
  decideTellCarriers,
  staleAssignments,
  unwantedAssignments,
} from './tracking.ts'

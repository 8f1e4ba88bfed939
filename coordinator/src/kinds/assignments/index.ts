/**
 * Sends resources to nodes and records the nodes' reports, for every kind that declares `onNodes`.
 */
export { TRACKED_KINDS } from './declarations.ts'
export { desiredItems } from './desired.ts'
export { forgetDirect, forgetOneTracked, recordItems } from './reports.ts'
export { type Carrier, decideTellCarriers, untoldOf, unwantedItems } from './tracking.ts'

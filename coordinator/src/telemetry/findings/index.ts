/** Findings: the list of problems that need an administrator. */

export { backupFailure, type LayerFailure, type TroubledApp } from './apps.ts'
export type { ControlPlaneStatus } from './cluster.ts'
export * from './findings.ts'
export { STORE_FULL_BYTES } from './hosts.ts'
export { volumesWithSoleCopy } from './sole-copies.ts'

/**
 * Test helpers for the coordinator: a small in-memory cluster, golden scripts and simulated agent
 * reports.
 */
export * from './agent-model.ts'
export { pendingAssignments } from './assignments.ts'
export { convergedEngineReport } from './engine.ts'
export { fingerprint } from './fingerprint.ts'
export { drbdOf } from './replicated.ts'
export * from './report.ts'
export { createDecideScript } from './script-verbs.ts'
export { newDisk, vmSpec, volumeDisk } from './script-vms.ts'
export * from './show.ts'
export * from './tenants.ts'
export { arbitraryWalks, NODES, VOLUMES, type WalkAction, walkRunOptions } from './walk.ts'
export {
  actionToCommands,
  createPopulatedWorld,
  healingCommands,
  populate,
  replicatingHello,
} from './walk-commands.ts'
export * from './world.ts'

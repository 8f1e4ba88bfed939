/**
 * Test helpers for the coordinator: a small in-memory cluster, golden scripts and simulated agent
 * reports.
 */
export { untoldCarriers } from './carriers.ts'
export { faithfulEngine } from './engine.ts'
export { fingerprint } from './fingerprint.ts'
export { drbdOf } from './replicated.ts'
export * from './report.ts'
export { machineSpec, newDisk, volumeDisk } from './script-machines.ts'
export { createDecideScript } from './script-verbs.ts'
export * from './show.ts'
export { type Action, NODES, runs, VOLUMES, walks } from './walk.ts'
export {
  commandsOf,
  createPopulatedWorld,
  healing,
  populate,
  replicatingHello,
} from './walk-commands.ts'
export * from './world.ts'

/** What-if simulation of failures and changes on a copy of the cluster. */
export * from './flavor-capacity.ts'
export * from './play-steps.ts'
export { LIKE_NODE_PREFIX, PROFILES } from './profiles.ts'
export { createPoolFinder } from './replicas.ts'
export * from './state-world.ts'
export * from './world.ts'

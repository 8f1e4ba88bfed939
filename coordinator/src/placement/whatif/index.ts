/** What-if simulation of failures and changes on a copy of the cluster. */

export * from './flavor-capacity.ts'
export * from './model-from-state.ts'
export { createPoolFinder } from './pool-finder.ts'
export { newNodes } from './profiles.ts'
export * from './simulate.ts'

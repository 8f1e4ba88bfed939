/** Decides for every resource whether it is as requested, and if not, why. Pure. */
export { type Divergence, OUTAGE_DELAY_MS, type Problem } from '../common/convergence.ts'
export { volumeCauses } from '../storage/volume/convergence.ts'
export { type DivergedResource, divergedResources } from './survey.ts'
export * from './timing.ts'

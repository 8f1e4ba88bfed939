/** Decides for every resource whether it is as requested, and if not, why. Pure. */
export { type Divergence, OUTAGE_DELAY_MS, type Problem } from './divergence.ts'
export { type DivergedResource, divergedResources } from './survey.ts'
export * from './timing.ts'
export { volumeCauses } from './volumes.ts'

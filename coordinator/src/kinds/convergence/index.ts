/** Decides for every resource whether it is as requested, and if not, why. Pure. */
export {
  notReady,
  OUTAGE_DELAY_MS,
  type Problem,
  SETUP_DELAY_MS,
  TRANSFER_DELAY_MS,
} from '../common/convergence.ts'
export { volumeCauses } from '../storage/volume/convergence.ts'
export { divergedResources } from './survey.ts'
export * from './timing.ts'
